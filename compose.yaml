# `docker compose up` starts one node, and first builds the image if it is missing. deploy/compose.md has the rest.
name: metaq

services:
  metaq:
    extends:
      file: deploy/compose/compose.yaml
      service: metaq
    build:
      context: .
      dockerfile: deploy/Containerfile

volumes:
  data:
