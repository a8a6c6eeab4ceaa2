"""Tests of the compose files and the Helm chart."""
