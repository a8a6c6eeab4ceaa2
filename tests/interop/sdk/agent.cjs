// The gRPC SDK for Node, in its default of plain text unless a request has `tls`.
// Makes the calls that the harness asks for; harness/sdk/agent.py describes the protocol.
const { randomUUID } = require("node:crypto");
const { createInterface } = require("node:readline");
const {
  ConsumeResult, FilterExpression, LitePushConsumerBuilder, Producer, PushConsumer, SimpleConsumer,
} = require("rocketmq-client-nodejs");

// The package exports neither enum.
const FilterType = { TAG: 1, SQL: 2 };
const Resolution = { COMMIT: 1, ROLLBACK: 2 };

const clients = new Map();
const received = new Map();
const releases = new Map();

/** @param {object} line */
function say(line) {
  console.log(JSON.stringify(line));
}

/** @param {import("rocketmq-client-nodejs").MessageView} view */
function letter(view) {
  if (view.corrupted) throw new Error(`the digest of ${view.messageId} is wrong`);
  return {
    topic: view.topic,
    body: view.body.toString(),
    tag: view.tag,
    keys: view.keys,
    properties: Object.fromEntries(view.properties),
    group: view.messageGroup,
    at: view.deliveryTimestamp?.getTime(),
    priority: view.priority,
    id: view.messageId,
    attempt: view.deliveryAttempt,
  };
}

/**
 * @param {string} client
 * @param {import("rocketmq-client-nodejs").MessageView} view
 */
function refuses(client, view) {
  const message = letter(view);
  const failed = message.body.startsWith("refuse") || (message.body.startsWith("once") && message.attempt === 1);
  say({ client, message: { ...message, failed } });
  return failed;
}

/** @param {Record<string, any>} request */
function options(request) {
  const { client, endpoint, user, secret, topic, group, filter = "*", sql, held, hangs, defaults } = request;
  const released = new Promise((resolve) => releases.set(client, resolve));
  return {
    endpoints: endpoint,
    namespace: "",
    sessionCredentials: user && { accessKey: user, accessSecret: secret },
    sslEnabled: request.tls,
    requestTimeout: defaults ? undefined : request.seconds * 1000,
    topics: [topic],
    checker: { check: async (view) => (refuses(client, view) ? Resolution.ROLLBACK : Resolution.COMMIT) },
    consumerGroup: group,
    subscriptions: new Map([[topic, new FilterExpression(filter, sql ? FilterType.SQL : FilterType.TAG)]]),
    awaitDuration: defaults ? undefined : request.pollSeconds * 1000,
    messageListener: {
      async consume(view) {
        const refused = refuses(client, view);
        if (held || (hangs !== undefined && view.body.toString().startsWith(hangs))) await released;
        return refused ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS;
      },
    },
  };
}

/**
 * @param {typeof Producer | typeof SimpleConsumer | typeof PushConsumer} Kind
 * @param {Record<string, any>} request
 */
async function start(Kind, request) {
  const started = new Kind(options(request));
  await started.startup();
  clients.set(request.client, started);
}

/** @param {Record<string, any>} request */
async function startLitePush(request) {
  const builder = new LitePushConsumerBuilder().setClientConfiguration(options(request)).bindTopic(request.topic);
  clients.set(request.client, await builder.build());
}

/**
 * @param {Producer} producer
 * @param {Record<string, any>} request
 */
async function send(producer, { message, transaction: end }) {
  const transaction = end && producer.beginTransaction();
  const receipt = await producer.send({
    topic: message.topic,
    body: Buffer.from(message.body),
    tag: message.tag,
    keys: message.keys,
    properties: new Map(Object.entries(message.properties ?? {})),
    messageGroup: message.group,
    deliveryTimestamp: message.at && new Date(message.at),
    priority: message.priority,
  }, transaction);
  if (end === "commit" || end === "rollback") await transaction[end]();
  return { id: receipt.messageId, handle: receipt.recallHandle, transaction: receipt.transactionId };
}

/** @param {import("rocketmq-client-nodejs").MessageView} view */
function keep(view) {
  const handle = randomUUID();
  received.set(handle, view);
  return { ...letter(view), handle };
}

const OPERATIONS = {
  producer: (_, request) => start(Producer, request),
  simple: (_, request) => start(SimpleConsumer, request),
  push: (_, request) => start(PushConsumer, request),
  litePush: (_, request) => startLitePush(request),
  async subscribe(client, { names }) {
    for (const name of names) await client.subscribeLite(name);
  },
  send,
  recall: async (client, { topic, handle }) => (await client.recallMessage(topic, handle)).messageId,
  receive: async (client, { count, seconds }) => (await client.receive(count, seconds * 1000)).map(keep),
  ack: (client, { handle }) => client.ack(received.get(handle)),
  change: (client, { handle, seconds }) => client.changeInvisibleDuration(received.get(handle), seconds * 1000),
  release: (_, { client }) => releases.get(client)(),
  close: (client) => client.shutdown(),
};

createInterface({ input: process.stdin })
  .on("line", async (line) => {
    const request = JSON.parse(line);
    try {
      say({ id: request.id, result: await OPERATIONS[request.op](clients.get(request.client), request) });
    } catch (problem) {
      say({ id: request.id, error: `${problem} (code ${problem.code})` });
    }
  })
  .on("close", () => process.exit(0));
