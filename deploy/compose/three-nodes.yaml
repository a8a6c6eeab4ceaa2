# Three nodes with automatic failover, on one machine. ../compose.md has the addresses for clients.
name: metaq-three

x-node: &node
  image: ${METAQ_IMAGE:-metaq:0.8.0}
  environment:
    # The ports are published on loopback only. Other containers of this network may do everything.
    METAQ_SET_authenticationEnabled: "false"
    # A new volume takes 64 MiB instead of 1 GiB.
    METAQ_SET_newSegmentSizeMax: 67108864
    # For commands in the containers.
    NAMESRV_ADDR: metaq-1:9876;metaq-2:9876;metaq-3:9876
  networks:
    default:
      # One name for all nodes: a gRPC SDK takes only one.
      aliases: [metaq]
  healthcheck:
    test: [CMD, metaq, ready]
    interval: 1s
    # Five minutes for a recovery. In a start period Docker 25 checks only every 5 s, and 0 would mean the image's period.
    retries: 300
    start_period: 1ms
  restart: unless-stopped
  stop_grace_period: 45s

# On the host, each node's ports are 10 above the previous node's. Port 9877 gives routes with the outside addresses.
services:
  metaq-1:
    <<: *node
    command:
      - up
      - --data=/var/lib/metaq/node
      - --broker=0.0.0.0:10911
      - --advertise=metaq-1:10911
      - --outside-address=127.0.0.1:10911
      - --peers=metaq-1:9876;metaq-2:9876;metaq-3:9876
      - --http=0.0.0.0:8082
      - --http-allow-changes
    ports:
      - 127.0.0.1:9876:9877
      - 127.0.0.1:10911:10911
      - 127.0.0.1:8081:8081
      - 127.0.0.1:8082:8082
    volumes:
      - data-1:/var/lib/metaq

  metaq-2:
    <<: *node
    command:
      - up
      - --data=/var/lib/metaq/node
      - --broker=0.0.0.0:10911
      - --advertise=metaq-2:10911
      - --outside-address=127.0.0.1:10921
      - --peers=metaq-1:9876;metaq-2:9876;metaq-3:9876
      - --http=0.0.0.0:8082
      - --http-allow-changes
    ports:
      - 127.0.0.1:9886:9877
      - 127.0.0.1:10921:10911
      - 127.0.0.1:8091:8081
      - 127.0.0.1:8092:8082
    volumes:
      - data-2:/var/lib/metaq

  metaq-3:
    <<: *node
    command:
      - up
      - --data=/var/lib/metaq/node
      - --broker=0.0.0.0:10911
      - --advertise=metaq-3:10911
      - --outside-address=127.0.0.1:10931
      - --peers=metaq-1:9876;metaq-2:9876;metaq-3:9876
      - --http=0.0.0.0:8082
      - --http-allow-changes
    ports:
      - 127.0.0.1:9896:9877
      - 127.0.0.1:10931:10911
      - 127.0.0.1:8101:8081
      - 127.0.0.1:8102:8082
    volumes:
      - data-3:/var/lib/metaq

volumes:
  data-1:
  data-2:
  data-3:
