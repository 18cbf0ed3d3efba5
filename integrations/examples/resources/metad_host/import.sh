tofu import metad_host.web web-3

# This id leaves /nodes/worker-1 to others.
tofu import metad_host.worker worker-1/without-data
