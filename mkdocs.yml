site_name: scenivid
site_description: Turn real footage into anime-style video, with deflickering.
docs_dir: docs
site_dir: build/site
theme:
  name: material
  font: false            # nothing is fetched from elsewhere
  features: [navigation.sections, navigation.top, navigation.footer, content.code.copy, search.suggest]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle: {icon: material/weather-sunny, name: Light}
nav:
  - Home: index.md
  - Getting started:
      - Installation: installation.md
      - Quick start: quickstart.md
      - Web UI: web-ui.md
      - Browser app: browser-app.md
  - Guides:
      - Styles: styles.md
      - Skies, faces and masks: effects.md
      - Keyframe painting: keyframe-painting.md
      - Deflickering: deflickering.md
      - Batch and clusters: batch.md
      - Webcam, pipes and plug-ins: integrations.md
      - Training and custom styles: training.md
  - Help:
      - Fixing a result: fixing.md
      - FAQ and glossary: faq.md
      - Troubleshooting: troubleshooting.md
      - Changelog: repository/CHANGELOG.md    # docs/site_hooks.py adds the pages under repository/
  - Reference:
      - Command line: cli.md
      - Python API: python.md
      - Python reference: python-reference.md
      - HTTP API: http-api.md
      - Configuration: configuration.md
      - Formats: formats.md
      - Training reference: repository/train/README.md
  - Research:
      - Benchmarks: benchmarks.md
      - Evaluation tools: repository/eval/README.md
      - Metrics: metrics.md
      - The Scenimefy paper: paper.md
  - Development:
      - Architecture: design.md
      - Drawing and tracking: repository/scenivid/README.md
      - Contributing: repository/CONTRIBUTING.md
      - Pictures and clips: repository/media/README.md
not_in_nav: repository/
markdown_extensions:
  - admonition
  - attr_list
  - tables
  - toc: {permalink: true}
  - pymdownx.highlight
  - pymdownx.superfences
hooks: [docs/site_hooks.py]
exclude_docs: '*.py'
plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          paths: [.]
          options:
            docstring_style: google
            show_root_heading: true
            show_root_full_path: false
            show_source: false
            members_order: source
            separate_signature: true
            show_signature_annotations: true
validation:
  links:
    anchors: warn
    not_found: warn
    absolute_links: warn
    unrecognized_links: warn
  nav:
    omitted_files: info
