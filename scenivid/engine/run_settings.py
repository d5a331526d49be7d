"""The name by which `schedule` still imports the settings."""

from scenivid.engine.settings import StylizeSettings

RunSettings = StylizeSettings
