spring.cloud:
  function.definition: billing;shipping;partitioned;shout;shouted;delayed;flaky
  stream:
    bindings:
      orders: {destination: Sales}
      billing-in-0: {destination: Sales, group: billing}
      shipping-in-0: {destination: Sales, group: shipping}

      keyed:
        destination: Partitioned
        producer: {partition-key-expression: "headers['key']", partition-count: 4}
      partitioned-in-0: {destination: Partitioned, group: partitioned}

      words: {destination: Words}
      shout-in-0: {destination: Words, group: shout}
      shout-out-0: {destination: Shouts}
      shouted-in-0: {destination: Shouts, group: shouted}

      reminders: {destination: Reminders}
      delayed-in-0: {destination: Reminders, group: reminders}

      jobs: {destination: Jobs}
      # With one attempt, Spring retries nothing itself and leaves it to the broker.
      flaky-in-0: {destination: Jobs, group: flaky, consumer.max-attempts: 1}
    rocketmq:
      binder.name-server: ${NAMESRV_ADDR}
      default.producer.send-msg-timeout: 20000
      bindings:
        partitioned-in-0.consumer.push.orderly: true
        # The binder's default is 0: the first failure would make a dead letter.
        flaky-in-0.consumer.push.max-reconsume-times: 2
