# Four validators, each in a container of its own, to try out what operators do: one machine made all their keys.
#   ../image/rootfs PROGRAM
#   docker compose up --detach --wait
#   docker compose --profile watch up --detach --wait     # and Grafana on http://127.0.0.1:3000
name: quorate

x-container: &container
  image: quorate
  build: ../image
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # A volume takes its owner from the image; a folder of the host's would belong to somebody else.
  volumes: ["network:/var/lib/quorate"]

x-validator: &validator
  <<: *container
  depends_on:
    network:
      condition: service_completed_successfully
  restart: on-failure
  stop_grace_period: 60s
  healthcheck:
    test: [CMD, quorate, status, --ready, --admin, "http://127.0.0.1:7101"]
    interval: 5s
    timeout: 5s
    retries: 3
    start_period: 60s

services:
  network:
    <<: *container
    entrypoint: [sh, -c]
    # It is there whole or not at all, and stays.
    command: ["test -e net || { rm -rf new && quorate devnet --init-only --data-dir new --hosts ada,bo,cy,di && mv new net; }"]
  ada:
    <<: *validator
    command: run --config net/validator-0/validator.toml
    ports: ["127.0.0.1:7100:7100"]
  bo:
    <<: *validator
    command: run --config net/validator-1/validator.toml
  cy:
    <<: *validator
    command: run --config net/validator-2/validator.toml
  di:
    <<: *validator
    command: run --config net/validator-3/validator.toml

  # These two come from a registry.
  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [watch]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/rules.yml:/etc/prometheus/rules.yml:ro
    ports: ["127.0.0.1:9090:9090"]
  grafana:
    image: grafana/grafana:12.1.0
    profiles: [watch]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
    volumes:
      - ../grafana/provisioning:/etc/grafana/provisioning:ro
      - ../grafana/quorate.json:/var/lib/grafana/dashboards/quorate.json:ro
    ports: ["127.0.0.1:3000:3000"]

volumes:
  network:
