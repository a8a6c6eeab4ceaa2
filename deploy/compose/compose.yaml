# One node, for development. ../compose.md has the addresses for clients.
name: metaq

services:
  metaq:
    image: ${METAQ_IMAGE:-metaq:0.8.0}
    command:
      - up
      - --data=/var/lib/metaq/node
      - --broker=0.0.0.0:10911
      # The broker's address for other containers, and for the host.
      - --advertise=metaq:10911
      - --outside-address=127.0.0.1:10911
      - --http=0.0.0.0:8082
      - --http-allow-changes
    environment:
      # The ports are published on loopback only. Other containers of this network may do everything.
      METAQ_SET_authenticationEnabled: "false"
      # A new volume takes 64 MiB instead of 1 GiB.
      METAQ_SET_newSegmentSizeMax: 67108864
    ports:
      - 127.0.0.1:9876:9877 # the NameServer's port whose routes have the outside address
      - 127.0.0.1:10911:10911 # the broker
      - 127.0.0.1:8081:8081 # gRPC
      - 127.0.0.1:8082:8082 # the console
    volumes:
      - data:/var/lib/metaq
    healthcheck:
      test: [CMD, metaq, ready]
      interval: 1s
      # Five minutes for a recovery. In a start period Docker 25 checks only every 5 s, and 0 would mean the image's period.
      retries: 300
      start_period: 1ms
    restart: unless-stopped
    stop_grace_period: 45s

volumes:
  data:
