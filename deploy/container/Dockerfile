# sluice in a container, which has only the binary and the certificates of authorities.
#
#   docker build -f deploy/container/Dockerfile -t sluice .
#   docker run -p 0.0.0.0:8080:8080 --stop-timeout 45 -v ./config:/etc/sluice:ro -v sluice:/data sluice
#
# Without 0.0.0.0, Docker also accepts IPv6, and all those clients have the private address of its bridge.
# Mount the folder and not the file: when an editor replaces a mounted file, the container keeps the old one.
# docker stop sends TERM, and sluice drains. Its timeout must be longer than node.drain_delay and
# node.drain_timeout together.

FROM golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION
RUN CGO_ENABLED=0 go build -trimpath \
    -ldflags "-s -w -X main.version=$VERSION" -o /out/sluice ./cmd/sluice && mkdir -p -m 0700 /out/root/data

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /out/sluice /sluice
# COPY keeps the mode of a folder only if it copies the parent.
COPY --from=build --chown=65532:65532 /out/root/ /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/
USER 65532:65532
VOLUME /data
EXPOSE 8080
ENTRYPOINT ["/sluice"]
CMD ["serve", "--config", "/etc/sluice/sluice.yaml"]
