# See "Update dependencies" in CONTRIBUTING.md.
version: 2
updates:
- package-ecosystem: gomod
  # The other modules in test/controlplane pin the third-party versions that the tests run against, some of them old on purpose.
  directories:
  - /
  - /cmd/release
  - /test/controlplane/binaries
  - /test/controlplane/cloudprovider
  - /test/deploy
  - /test/image
  - /test/page
  schedule:
    interval: weekly
  # One pull request covers all modules, because TestModulesAgree requires equal versions.
  groups:
    go:
      patterns: ["*"]
    go-security:
      applies-to: security-updates
      patterns: ["*"]
  allow:
  - dependency-type: direct
  # The nested modules require these indirectly.
  - {dependency-name: "golang.org/x/*", dependency-type: all}
  - {dependency-name: "go.opentelemetry.io/*", dependency-type: all}
  ignore:
  # These must change together with the replace directives of the pinned control plane.
  - dependency-name: "k8s.io/*"
    update-types: ["version-update:semver-minor", "version-update:semver-patch"]
  # docs/development/design.md explains why these two are held back.
  - dependency-name: github.com/stmcginnis/gofish
    update-types: ["version-update:semver-minor"]
  - dependency-name: github.com/nicholas-fedor/shoutrrr
    update-types: ["version-update:semver-minor"]
# The Dockerfile names the Go version of images, releases and workflows.
- package-ecosystem: docker
  directory: /
  schedule:
    interval: daily
- package-ecosystem: github-actions
  directories: [/, /.github/actions/*]
  schedule:
    interval: monthly
  groups:
    actions:
      patterns: ["*"]
