"""Joins the image archives of several processors into one OCI archive, from which an engine pulls its own.

Usage: image_index.py RESULT ARCHIVE...
"""

import json
import sys
import tarfile
from pathlib import Path

from image_archive import INDEX_TYPE, blob_path, descriptor, encode, write_archive


def main() -> None:
    result, *archives = map(Path, sys.argv[1:])
    files: dict[str, bytes] = {}
    images = []
    for archive in archives:
        own = read_archive(archive)
        (image,) = json.loads(own["index.json"])["manifests"]
        config = json.loads(own[json.loads(own["manifest.json"])[0]["Config"]])
        del image["annotations"]
        images.append({**image, "platform": {"os": config["os"], "architecture": config["architecture"]}})
        files.update({path: content for path, content in own.items() if path != "manifest.json"})

    index = encode({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": images})
    files[blob_path(index)] = index
    files["index.json"] = encode({"schemaVersion": 2, "manifests": [descriptor(INDEX_TYPE, index)]})
    write_archive(result, files, date=0)


def read_archive(path: Path) -> dict[str, bytes]:
    with tarfile.open(path) as archive:
        return {entry.name: file.read() for entry in archive if (file := archive.extractfile(entry))}


if __name__ == "__main__":
    main()
