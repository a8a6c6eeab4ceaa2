# Every command of the CLI is interrupted, read-only or excused. sim/src/interruptions.rs describes the keys of a case.
# Each cluster has the topics `Fifo` and `Plain`, with one queue at each replica group, and the consumer group `readers`.
families:
# Topics
- cases:
  - line: topic update Fruit -a reserve.time=48
    prepare: [run: topic create Fruit -q 8 --replace -a reserve.time=24]
    views: &fruit
    - {masters: GET_TOPIC_CONFIG topic=Fruit, keys: &topic [perm, readQueueNums, writeQueueNums, order, attributes]}
    - {nameservers: GET_ROUTEINFO_BY_TOPIC topic=Fruit, keys: [orderTopicConf, queueDatas]}
    health_names: Fruit
  - line: topic create Fruit -q 2 --order
    prepare: [try: topic delete Fruit]
    views: *fruit
    health_names: Fruit
    refuses_when_done: true
  - line: topic order Fruit --fix broker-0:2 --fix broker-1:1
    prepare: [try: topic create Fruit -q 2 --order, run: topic order Fruit --fix broker-0:1]
    views: *fruit
    health_names: Fruit
  - line: topic delete Fruit
    prepare: [try: topic delete Fruit, run: topic create Fruit -q 2 --order]
    views: *fruit
    health_names: Fruit
    refuses_when_done: true
  - line: topic update Plain --queues 1
    prepare: [run: topic update Plain --queues 2]
    views: [{masters: GET_TOPIC_CONFIG topic=Plain, keys: *topic}]
    health_names: topic update Plain --queues 1
    removes: [broker-1, 1]

# A pause
- cases:
  - line: topic update Fifo --queues 2 --ordered pause --settle 300ms
    prepare: [run: topic update Fifo --queues 1 --force --ordered ignore]
    views: &fifo
    - {masters: GET_TOPIC_CONFIG topic=Fifo, keys: *topic}
    - {nameservers: GET_ROUTEINFO_BY_TOPIC topic=Fifo, keys: [orderTopicConf]}
    health_names: Fifo

# Retiring a replica group
- cases:
  - line: broker retire broker-2
    prepare:
    - try: broker retire broker-2 --undo
    - restart: 2
    - run: topic order Fifo --fix broker-0:1 --fix broker-1:1 --ordered ignore
    - run: broker drain broker-2
    views:
    - {command: cluster groups, keys: [broker, state]}
    - &permissions {members: GET_BROKER_CONFIG, keys: [brokerPermission]}
    health_names: broker-2
    removes: [broker-2, 0]

# Replacing one. All three have the topic, and one has its keys.
- cases:
  - line: broker replace broker-0 --with broker-1 --ordered pause --settle 300ms --plan /data/move-{n}.json
    prepare:
    - run: broker undrain broker-0
    - run: topic delete Fifo
    - run: topic create Fifo -q 1 --type fifo --broker broker-0
    - run: broker init broker-1 --from broker-0
    - run: broker init broker-2 --from broker-0
    views:
    - {masters: GET_TOPIC_CONFIG topic=Fifo, keys: *topic}
    - {nameservers: GET_ROUTEINFO_BY_TOPIC topic=Fifo, keys: [orderTopicConf]}
    - *permissions
    health_names: broker replace broker-0

# Filling one
- cases:
  - line: broker init broker-2 --from broker-0 --ordered pause --settle 300ms
    prepare:
    - run: topic delete Fifo
    - run: topic create Fifo -q 1 --type fifo --broker broker-0
    - run: broker init broker-1 --from broker-0
    views: *fifo
    health_names: Fifo

# Consumer groups
- cases:
  - line: group create pickers --retries 3
    prepare: [try: group delete pickers]
    views: &pickers [{masters: GET_ALL_SUBSCRIPTIONGROUP_CONFIG, keys: [subscriptionGroupTable]}]
    health_names: pickers
    refuses_when_done: true
  - line: group update pickers --retries 5
    prepare: [run: group create pickers --retries 3 --replace]
    views: *pickers
    health_names: pickers
  - line: group pause pickers
    prepare: [try: group create pickers, run: group resume pickers]
    views: *pickers
    health_names: pickers
  - line: group resume pickers
    prepare: [try: group create pickers, run: group pause pickers]
    views: *pickers
    health_names: pickers
  - line: group mode pickers Plain pop
    prepare: [try: group create pickers, run: group mode pickers Plain pull]
    views: [masters: GET_ALL_MESSAGE_REQUEST_MODE]
    health_names: pickers
  - line: group delete pickers --with-topics
    prepare: [run: group create pickers --retries 3 --replace, dead_letters: pickers]
    views:
    - {masters: GET_ALL_SUBSCRIPTIONGROUP_CONFIG, keys: [subscriptionGroupTable]}
    - {masters: GET_TOPIC_CONFIG topic=%DLQ%pickers, keys: [perm]}
    health_names: pickers
    refuses_when_done: true

# Offsets
- cases:
  - line: group reset pickers Plain --to 1
    prepare: [try: group create pickers, fill: Plain, run: group reset pickers Plain --to 0]
    views: &offsets
    - masters: QUERY_CONSUMER_OFFSET consumerGroup=pickers topic=Plain queueId=0 setZeroIfNotFound=false
      keys: [offset]
    health_names: group reset pickers Plain --to offset:1
  - line: group reset pickers Plain --undo
    prepare:
    - try: group create pickers
    - fill: Plain
    - run: group reset pickers Plain --to 0
    - run: group reset pickers Plain --to 1
    views: *offsets
    health_names: group reset pickers Plain --undo
    toggles: true
  - line: group clone readers pickers --topic Plain
    prepare:
    - try: group create pickers
    - fill: Plain
    - run: group reset readers Plain --to 1
    - run: group reset pickers Plain --to 0
    views: *offsets
    health_names: group clone readers pickers --topic Plain
  - line: group skip pickers --topic Plain --queue broker-1/0 --offset 0
    prepare: [try: group create pickers, fill: Plain, fill: Plain, run: group reset pickers Plain --to 0]
    views: *offsets
  - line: group forget pickers Plain
    prepare: [try: group create pickers, fill: Plain, run: group reset pickers Plain --to 1]
    views: *offsets
    health_names: group forget pickers Plain
    refuses_when_done: true

# Messages
- cases:
  - line: dlq redrive pickers
    prepare: &letters [try: group create pickers, dead_letters: pickers]
    views: &open_letters [{command: dlq list, keys: [group, new]}]
    health_names: dlq redrive pickers
  - line: dlq discard pickers
    prepare: *letters
    views: *open_letters
    health_names: dlq discard pickers
  - line: group missed pickers --dismiss
    prepare: [try: group create pickers, miss: pickers]
    views: [{command: group missed pickers, keys: [topic, broker, cause]}]
    health_names: group missed pickers --dismiss
  - line: txn commit AB{n}
    prepare: &half [transaction: "AB{n}"]
    views: &transactions [{command: txn list, keys: [state]}]
    refuses_when_done: true
  - line: txn rollback AB{n}
    prepare: *half
    views: *transactions
    refuses_when_done: true

# Settings and definitions
- cases:
  - line: cluster config set all fileReservedTime=720
    prepare: [run: cluster config set all --slaves fileReservedTime=100]
    views: [{members: GET_BROKER_CONFIG, keys: [fileReservedTime]}]
    health_names: fileReservedTime
  - line: cluster kv put Shop colour red
    prepare: &blue [run: cluster kv put Shop colour blue]
    views: &colour [{nameservers: GET_KV_CONFIG namespace=Shop key=colour, keys: [value]}]
    health_names: cluster kv put Shop colour
  - line: cluster kv delete Shop colour
    prepare: *blue
    views: *colour
    health_names: cluster kv delete Shop colour
  - line: cluster import topics /data/topics.json
    prepare:
    - try: topic delete Fruit
    - file: [/data/topics.json, '[{"topicName":"Fruit","readQueueNums":8,"writeQueueNums":8}]']
    views: *fruit
    health_names: Fruit
  - line: 'cluster apply {"topics":[{"name":"Fruit","queues":2,"type":"fifo"}]}'
    prepare: [try: topic delete Fruit]
    views: *fruit
    health_names: Fruit

# Masters and drains
- cases:
  - line: broker drain broker-2
    prepare: [run: topic order Fifo --fix broker-0:1 --fix broker-1:1 --ordered ignore, run: broker undrain broker-2]
    views: [*permissions]
    health_names: brokerPermission
  - line: broker undrain broker-2
    prepare: [run: topic order Fifo --fix broker-0:1 --fix broker-1:1 --ordered ignore, run: broker drain broker-2]
    views: [*permissions]
    health_names: brokerPermission
  - line: broker promote broker-0 --id 2
    prepare: [run: broker promote broker-0 --id 1]
    views: [{command: cluster groups --broker broker-0, keys: [master]}]
    places_masters: true
  - line: cluster vacate {host}
    prepare: [run: "cluster vacate {host} --undo"]
    views: [{command: cluster groups, keys: [vacated]}]
    places_masters: true

# Users. The last word of a line is the new secret.
- security: users
  cases:
  - line: user create shop --super first
    prepare: [try: user delete shop]
    views: &secrets [login: "shop:first", login: "shop:second"]
    health_names: shop
    refuses_when_done: true
  - line: user update shop second
    logins: ["shop:first", "shop:second"]
    prepare: &shop [try: user create shop --super first, run: user update shop first]
    views: *secrets
    health_names: secret
  - line: user rotate shop second
    prepare: *shop
    views: *secrets
    health_names: user
  - line: user rotate shop --finish
    prepare: [try: user create shop --super first, run: user update shop first, run: user rotate shop second]
    views: *secrets
    health_names: user
  - line: user delete shop
    prepare: *shop
    views: *secrets
    health_names: shop
    refuses_when_done: true

# Rights
- security: users
  cases:
  - line: acl grant clerk Sub Topic:Plain
    prepare: &clerk [try: user create clerk first, run: "acl create clerk Pub,Get Topic:Plain"]
    views: &rights [masters: "AUTH_GET_ACL subject=User:clerk"]
    health_names: clerk
  - line: acl revoke clerk Pub Topic:Plain
    prepare: *clerk
    views: *rights
    health_names: clerk
    refuses_when_done: true
  - line: acl create clerk Sub Topic:Plain
    prepare: *clerk
    views: *rights
    health_names: clerk
  - line: acl delete clerk Topic:Plain
    prepare: *clerk
    views: *rights
    health_names: clerk
    refuses_when_done: true

read_only: [
  acl check, acl list, broker lag, broker producers, broker remaining, cluster changes, cluster config, cluster export,
  cluster groups, cluster health, cluster kv list, cluster list, cluster may-stop, cluster stats, dlq export, dlq list, dlq show,
  group explain, group lag, group list, group producers, group show, message explain, message find, message search,
  message show, message trace, message waiting, offset entries, offset search, ready, standby list, standby wait, tier check,
  tier status, topic brokers, topic list, topic lite, topic show, topic stats, txn list, txn show, user list, user top]

excused:
- reason: It is a producer or a consumer, so a repeat sends or consumes again.
  commands: [
    send, tail, message resend, audit run, bench backlog, bench ceiling, bench client, bench consume, bench mixed,
    bench neighbour, bench pop, bench produce, bench queues, bench replication, bench roundtrip, bench security,
    bench transactions]
- reason: It makes its change with one request, so no half of it exists.
  commands: [broker forget, broker manual, cluster controllers, message recall]
- reason: It only makes each broker do now what that broker checks itself, and leaves nothing to finish.
  commands: [broker clean, tier flush]
- reason: It needs a bucket, which these hosts lack. Each replica group takes one order, whatever the others do.
  commands: [tier shorten, tier take-over]
- reason: It removes a finding of health about a broker without failover, which stays until the command is complete.
  commands: [cluster forget]
- reason: It needs a standby, which these hosts lack. Health warns of that standby until the last replica group has forgotten it.
  commands: [standby forget]
- reason: It runs another command of this table.
  commands: [mqadmin]
- reason: It starts a server, or changes only local files.
  commands: [
    up, nameserver, console, secure init, secure add, context list, context create, context use, context delete,
    store check, store parked, store recover, store restore, completions, man]
