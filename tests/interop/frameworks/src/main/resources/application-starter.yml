rocketmq:
  name-server: ${NAMESRV_ADDR}
  producer:
    group: shop
    send-message-timeout: 20000
