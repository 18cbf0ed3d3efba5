# The id cache/without-data would leave /profiles/cache to others.
tofu import metad_profile.cache cache
