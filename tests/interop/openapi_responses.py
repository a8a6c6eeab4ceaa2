#!/usr/bin/env python3
"""Validates the HTTP API's responses against their schemas in the OpenAPI description.

Usage: openapi_responses.py DIR. The tests `http::released` fill that folder if METAQ_TEST_RESPONSES names it.
It needs the package jsonschema.
"""

import json
import sys
from pathlib import Path
from typing import Any

from jsonschema import Draft202012Validator

LAG = "GET /api/v1/groups/billing/lag"


def faults(schema: Any, response: Any) -> list[str]:
    return [f"{fault.json_path}: {fault.message}" for fault in Draft202012Validator(schema).iter_errors(response)]


def check_that_each_field_has_a_type(schema: Any, response: Any) -> None:
    """A description that accepts anything would pass the validation too."""
    row = response["data"][0]
    for key in row:
        mistyped = {**row, key: []}
        lacking = {name: value for name, value in row.items() if name != key}
        for wrong in (mistyped, lacking):
            assert len(faults(schema, {**response, "data": [wrong]})) == 1, f"{key}: {wrong}"


def main(folder: Path) -> None:
    records = [json.loads(path.read_text()) for path in folder.iterdir()]
    for record in records:
        found = faults(record["schema"], record["response"])
        assert not found, f"{record['request']}: {found}: {record['response']}"
    lags = [record for record in records if record["request"] == LAG and record["response"].get("data")]
    assert lags, f"{folder} has no response to {LAG}"
    check_that_each_field_has_a_type(lags[0]["schema"], lags[0]["response"])
    print(f"{len(records)} responses fit the description")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
