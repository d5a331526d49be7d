"""Face detection, tracking and measurement. docs/internals.md lists the steps."""
