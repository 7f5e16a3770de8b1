# Stands for your application's chart. Copy templates/backup.yaml and the values into your own chart.
apiVersion: v2
name: shop
version: 1.0.0
