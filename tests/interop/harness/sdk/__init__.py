"""The groups `grpc` and `pop`. Their checks are written once, and make their calls through an agent for each client."""

from . import grpc, pop

__all__ = ["grpc", "pop"]
