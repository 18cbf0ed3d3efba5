tofu import metad_data.web /roles/web
