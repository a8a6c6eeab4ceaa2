apiVersion: v2
name: metaq
description: Three nodes of metaq, a RocketMQ-compatible message broker, with automatic failover
type: application
version: 0.7.0
appVersion: 0.7.0
