# The nodefence image has two flavours:
#
#   slim   (the default) contains the binaries and CA certificates, but no shell or packages
#   tools  also contains ipmitool, the ClusterLabs fence agents and a shell
#
# `make image` builds the first, and `make image FLAVOUR=tools` the second. For other platforms, run
# `docker buildx build --platform linux/amd64,linux/arm64 .`
#
# The base images have fully qualified names, because Podman and Buildah assume no default registry.
# They are pinned by tag. For a release, also pin their digests with the build arguments
# GO_DIGEST and DEBIAN_DIGEST (sha256:...). This command prints a digest:
# `docker buildx imagetools inspect golang:TAG --format '{{.Manifest.Digest}}'`.
ARG GO_DIGEST=""
ARG DEBIAN_DIGEST=""

# Releases and workflows use this Go version too. It has a stage of its own, because Dependabot does not
# update a tag that is followed by a variable.
FROM --platform=$BUILDPLATFORM docker.io/library/golang:1.27.5-bookworm AS go

# The compiler runs on the builder's platform, and cross-compiles for the target platform.
# .dockerignore selects the source files.
FROM --platform=$BUILDPLATFORM ${GO_DIGEST:+docker.io/library/golang@}${GO_DIGEST:-go} AS build
WORKDIR /src
COPY . .
ARG TARGETOS TARGETARCH
ARG VERSION=dev COMMIT="" COMMIT_DATE=""
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    GOOS=$TARGETOS GOARCH=$TARGETARCH OPTIMIZE=1 make build

# The licences of the dependencies require that their texts are distributed with the binaries.
FROM build AS licenses
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    make licenses

FROM docker.io/library/debian:bookworm-slim${DEBIAN_DIGEST:+@$DEBIAN_DIGEST} AS tools
# Many agents run ssh or telnet, and ssh refuses to run as a user who is not in /etc/passwd.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates fence-agents ipmitool openssh-client snmp telnet \
 && useradd --uid 65532 --no-log-init nodefence \
 && rm -rf /var/lib/apt/lists/*
COPY --from=build /src/bin/nodefence /nodefence
COPY --from=build /src/bin/nodefence-agent /nodefence-agent
COPY --from=licenses /src/bin/licenses /licenses
ARG VERSION=dev COMMIT=""
LABEL org.opencontainers.image.title="nodefence" \
      org.opencontainers.image.description="Fencing for Kubernetes, with proof; with ipmitool and fence agents" \
      org.opencontainers.image.source="https://github.com/nodefence/nodefence" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$COMMIT"
USER 65532:65532
EXPOSE 9469
ENTRYPOINT ["/nodefence"]

FROM scratch AS slim
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /src/bin/nodefence /nodefence
COPY --from=build /src/bin/nodefence-agent /nodefence-agent
COPY --from=licenses /src/bin/licenses /licenses
ARG VERSION=dev COMMIT=""
LABEL org.opencontainers.image.title="nodefence" \
      org.opencontainers.image.description="Fencing for Kubernetes, with proof" \
      org.opencontainers.image.source="https://github.com/nodefence/nodefence" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$COMMIT"
USER 65532:65532
EXPOSE 9469
ENTRYPOINT ["/nodefence"]
