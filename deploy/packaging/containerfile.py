"""Reads the image's settings from the last stage of deploy/Containerfile, so that they are defined once."""

import json
import shlex
from pathlib import Path
from typing import Any

CONTAINERFILE = Path(__file__).resolve().parents[1] / "Containerfile"
HEALTH_DURATIONS = {"--interval": "Interval", "--timeout": "Timeout", "--start-period": "StartPeriod"}
NANOSECONDS_PER_SECOND = 10**9


def image_settings() -> dict[str, Any]:
    """Returns the `config` object of an OCI image's configuration."""
    settings: dict[str, Any] = {"Env": [], "Labels": {}, "Volumes": {}, "ExposedPorts": {}}
    _, stage = CONTAINERFILE.read_text(encoding="utf-8").split("FROM scratch\nCOPY --from=build /image /\n")
    for line in stage.splitlines():
        if line and not line.startswith("#"):
            instruction, value = line.split(maxsplit=1)
            apply(settings, instruction, value)
    return settings


def apply(settings: dict[str, Any], instruction: str, value: str) -> None:
    if instruction == "USER":
        settings["User"] = value
    elif instruction == "WORKDIR":
        settings["WorkingDir"] = value
    elif instruction == "ENV":
        settings["Env"] += shlex.split(value)
    elif instruction == "LABEL":
        settings["Labels"].update(label.split("=", 1) for label in shlex.split(value))
    elif instruction == "VOLUME":
        settings["Volumes"].update({path: {} for path in value.split()})
    elif instruction == "EXPOSE":
        settings["ExposedPorts"].update({f"{int(port)}/tcp": {} for port in value.split()})
    elif instruction == "HEALTHCHECK":
        settings["Healthcheck"] = health_check(value)
    elif instruction in ("ENTRYPOINT", "CMD"):
        settings[instruction.capitalize()] = json.loads(value)
    else:
        raise SystemExit(f"error: deploy/package does not support {instruction} in the last stage of {CONTAINERFILE}")


def health_check(value: str) -> dict[str, Any]:
    options, command = value.split("CMD ", 1)
    check: dict[str, Any] = {"Test": ["CMD", *json.loads(command)]}
    for option in options.split():
        name, amount = option.split("=")
        if name == "--retries":
            check["Retries"] = int(amount)
        else:
            check[HEALTH_DURATIONS[name]] = int(amount.removesuffix("s")) * NANOSECONDS_PER_SECOND
    return check
