tofu import metad_range.workers 10.0.8.0/24@red
