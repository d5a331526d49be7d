"""Face detection, tracking and measurement. docs/design.md lists the steps."""
