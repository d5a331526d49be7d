"""Write two Markdown tables of what the output preserves: for typical sources, and for unusual containers.

    python eval/container_table.py tables.md

The rows are those of two tests in tests/video/writing, so each is asserted.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

TESTS = Path(__file__).resolve().parents[1] / "tests" / "video" / "writing"
TABLES = {
    "Typical sources": ("test_brought_files.py", "SCENIVID_BROUGHT_TABLE"),
    "Containers, copied as they are": ("test_container_table.py", "SCENIVID_CONTAINER_TABLE"),
}


def main() -> int:
    """Run the tests with the tables switched on; the exit status is theirs."""
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    target = Path(sys.argv[1]).resolve()
    with TemporaryDirectory() as folder:
        paths = {variable: Path(folder) / variable for _, variable in TABLES.values()}
        command = [sys.executable, "-m", "pytest", "-q", *(str(TESTS / name) for name, _ in TABLES.values())]
        environment = os.environ | {name: str(path) for name, path in paths.items()}
        status = subprocess.run(command, env=environment, check=False).returncode
        parts = [
            f"## {title}\n{paths[variable].read_text(encoding='utf-8')}"
            for title, (_, variable) in TABLES.items()
            if paths[variable].exists()
        ]
    target.write_text("\n".join(parts), encoding="utf-8")
    return status


if __name__ == "__main__":
    sys.exit(main())
