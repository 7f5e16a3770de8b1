backup:
  # Set this to false to release without a backup, for example while the bucket is down.
  enabled: true
  # The ExternalDatabase, which must be in the release's namespace.
  database: orders
  # Put your registry before this name.
  image: kubectl-edb:0.1.0
  # Give `helm upgrade` a --timeout that is five minutes longer.
  timeoutMinutes: 25
