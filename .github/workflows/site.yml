# Publishes the documentation and the browser app of a release.
# The github-pages environment accepts only the default branch, not tags. `workflow_run` runs on that branch.
name: Site
on:
  workflow_run:
    workflows: [Release]
    types: [completed]
  workflow_dispatch:
permissions:
  contents: read
concurrency: pages

jobs:
  site:
    if: >-
      github.event_name == 'workflow_dispatch' ||
      (github.event.workflow_run.event == 'push' && github.event.workflow_run.conclusion == 'success')
    runs-on: ubuntu-latest
    timeout-minutes: 40
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployed.outputs.page_url }}
    steps:
      - uses: actions/checkout@v5
        with:
          ref: ${{ github.event.workflow_run.head_sha || github.sha }}
      - uses: actions/setup-python@v6
        with: {python-version: "3.12"}
      - run: make web docs
      - uses: actions/upload-pages-artifact@v5
        with: {path: build/site}
      - uses: actions/deploy-pages@v5
        id: deployed
