apiVersion: v2
name: metaq
description: Three nodes of metaq, a RocketMQ-compatible message broker, with automatic failover
type: application
version: 0.8.0
appVersion: 0.8.0
