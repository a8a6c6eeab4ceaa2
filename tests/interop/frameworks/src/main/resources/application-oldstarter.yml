rocketmq:
  name-server: ${NAMESRV_ADDR}
  producer:
    group: shop
