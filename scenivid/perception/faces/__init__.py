"""Face detection, tracking and measurement. scenivid/README.md lists the steps."""
