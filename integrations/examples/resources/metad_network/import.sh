tofu import metad_network.red red
