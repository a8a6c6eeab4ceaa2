"""Packs a folder as an image of one layer, for `docker load` and `podman load`.

The archive is an OCI image layout. It also has the `manifest.json` that Docker's classic image store reads.
"""

import argparse
import gzip
import hashlib
import io
import json
import tarfile
import time
from pathlib import Path
from typing import Any

from containerfile import image_settings

INDEX_TYPE = "application/vnd.oci.image.index.v1+json"
MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json"
CONFIG_TYPE = "application/vnd.oci.image.config.v1+json"
LAYER_TYPE = "application/vnd.oci.image.layer.v1.tar+gzip"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("root", type=Path)
    parser.add_argument("archive", type=Path)
    parser.add_argument("--version", required=True)
    parser.add_argument("--architecture", required=True)
    parser.add_argument("--date", required=True, type=int, help="in seconds since 1970")
    args = parser.parse_args()

    settings = image_settings()
    settings["Labels"]["org.opencontainers.image.version"] = args.version
    layer = pack_layer(args.root, settings, args.date)
    created = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(args.date))
    config = {
        "created": created,
        "os": "linux",
        "architecture": args.architecture,
        "config": settings,
        "rootfs": {"type": "layers", "diff_ids": [digest(layer)]},
        "history": [{"created": created, "created_by": "deploy/package"}],
    }
    files = layout(f"metaq:{args.version}", encode(config), gzip.compress(layer, mtime=0))
    write_archive(args.archive, files, args.date)


def pack_layer(root: Path, settings: dict[str, Any], date: int) -> bytes:
    """The image's user owns its volumes, and root owns the rest."""

    def normalize(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = int(settings["User"]) if f"/{entry.name}" in settings["Volumes"] else 0
        entry.uname = entry.gname = ""
        entry.mtime = date
        return entry

    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as layer:
        for path in sorted(root.iterdir()):
            layer.add(path, path.name, filter=normalize)
    return packed.getvalue()


def layout(name: str, config: bytes, layer: bytes) -> dict[str, bytes]:
    """Returns the archive's files by their paths."""
    manifest = encode(
        {
            "schemaVersion": 2,
            "mediaType": MANIFEST_TYPE,
            "config": descriptor(CONFIG_TYPE, config),
            "layers": [descriptor(LAYER_TYPE, layer)],
        }
    )
    image = descriptor(MANIFEST_TYPE, manifest)
    image["annotations"] = {
        "org.opencontainers.image.ref.name": name,
        # Docker expands a short name like this before it asks containerd's image store.
        "io.containerd.image.name": f"docker.io/library/{name}",
    }
    return {
        "oci-layout": encode({"imageLayoutVersion": "1.0.0"}),
        "index.json": encode({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": [image]}),
        "manifest.json": encode([{"Config": blob_path(config), "RepoTags": [name], "Layers": [blob_path(layer)]}]),
        **{blob_path(blob): blob for blob in (manifest, config, layer)},
    }


def write_archive(path: Path, files: dict[str, bytes], date: int) -> None:
    with tarfile.open(path, "w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            entry.mtime = date
            archive.addfile(entry, io.BytesIO(content))


def descriptor(media_type: str, blob: bytes) -> dict[str, Any]:
    return {"mediaType": media_type, "digest": digest(blob), "size": len(blob)}


def blob_path(blob: bytes) -> str:
    return "blobs/" + digest(blob).replace(":", "/")


def digest(blob: bytes) -> str:
    return "sha256:" + hashlib.sha256(blob).hexdigest()


def encode(value: object) -> bytes:
    return json.dumps(value).encode()


if __name__ == "__main__":
    main()
