"""Reads a pod's manifest as the kubelet does: variables, arguments and volumes."""

import base64
import os
import re
from pathlib import Path

from ..checks import Json
from ..site import Site
from .control_plane import ControlPlane, Gone

# Volumes are in memory.
VOLUME_GIB_MAX = 4


def environment(api: ControlPlane, pod: Json, container: Json) -> dict[str, str]:
    variables: dict[str, str] = {}
    for source in container.get("envFrom", []):
        variables |= api.request("GET", f"configmaps/{source['configMapRef']['name']}")["data"]
    for variable in container.get("env", []):
        if "valueFrom" in variable:
            section, key = variable["valueFrom"]["fieldRef"]["fieldPath"].split(".")
            variables[variable["name"]] = pod[section][key]
        else:
            variables[variable["name"]] = variable["value"]
    return variables


def arguments(container: Json, variables: dict[str, str]) -> list[str]:
    return [re.sub(r"\$\((\w+)\)", lambda it: variables.get(it[1], it[0]), word) for word in container["args"]]


def secret(api: ControlPlane, name: str) -> dict[str, str]:
    data = api.request("GET", f"secrets/{name}")["data"]
    return {key: base64.b64decode(value).decode() for key, value in data.items()}


def volume(api: ControlPlane, site: Site, pod: Json, source: Json) -> Path:
    if "persistentVolumeClaim" in source:
        claim = api.request("GET", f"persistentvolumeclaims/{source['persistentVolumeClaim']['claimName']}")
        gib = int(claim["spec"]["resources"]["requests"]["storage"].removesuffix("Gi"))
        return site.volume(claim["metadata"]["uid"], min(gib, VOLUME_GIB_MAX))

    folder: Path = site.directory / "files" / pod["metadata"]["uid"] / source["name"]
    folder.mkdir(parents=True)
    options = source.get("secret") or source["configMap"]
    files = _files(api, options)
    for item in options.get("items") or [{"key": key, "path": key} for key in files]:
        file = folder / item["path"]
        file.parent.mkdir(exist_ok=True)
        file.write_text(files[item["key"]])
        file.chmod(options["defaultMode"])
        os.chown(file, 0, pod["spec"]["securityContext"]["fsGroup"])
    return folder


def _files(api: ControlPlane, options: Json) -> dict[str, str]:
    try:
        if "secretName" in options:
            return secret(api, options["secretName"])
        return dict(api.request("GET", f"configmaps/{options['name']}")["data"])
    except Gone:
        if options.get("optional"):
            return {}
        raise
