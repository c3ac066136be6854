# Gives each node of compose.yaml a volume, so that the lot survives the end of all containers:
#
#   docker-compose -f deploy/compose.yaml -f deploy/compose.volumes.yaml up -d
#
# down keeps the volumes, and down --volumes deletes them.
services:
  larry:
    environment: {PARKING_DATA: /data}
    volumes: ["larry:/data"]
  gary:
    environment: {PARKING_DATA: /data}
    volumes: ["gary:/data"]
  harry:
    environment: {PARKING_DATA: /data}
    volumes: ["harry:/data"]

volumes:
  larry:
  gary:
  harry:
