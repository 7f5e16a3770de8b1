# The image contains Deno and a bundle of the operator and its locked dependencies. It downloads nothing at run time.
ARG DENO_VERSION=2.9.6

# The bundle is the same for every architecture, so it is built once, without emulation.
FROM --platform=$BUILDPLATFORM denoland/deno:debian-${DENO_VERSION} AS build
ENV DENO_DIR=/build-cache DENO_NO_UPDATE_CHECK=1
WORKDIR /source
COPY . .
# Where @std comes from. "npm" selects a third party's copy, and is only for tests that cannot reach JSR.
ARG STD_SOURCE=jsr
RUN flags=$(deno run --no-prompt --no-config --allow-read tools/release/lock.ts "$STD_SOURCE") && \
    deno run -A $flags tools/release/bundle.ts /app && chmod -R a+rX /app

FROM denoland/deno:distroless-${DENO_VERSION}
LABEL org.opencontainers.image.title=externaldatabase-operator \
      org.opencontainers.image.version=0.1.0 \
      org.opencontainers.image.licenses=Apache-2.0
# The AWS SDK needs HOME to look for its configuration files.
# The MALLOC variables make glibc return freed memory to the system.
ENV DENO_NO_UPDATE_CHECK=1 NO_COLOR=1 HOME=/home/nonroot EDB_LISTEN=0.0.0.0:8080 MALLOC_ARENA_MAX=1 MALLOC_MMAP_THRESHOLD_=65536
WORKDIR /app
COPY --from=build /app /app
USER 65532:65532
EXPOSE 8080
# Deno denies any access that is not listed here. The Helm chart repeats this command, and can limit the hosts.
# --ignore-env makes unlisted variables appear unset instead of failing, because some libraries read the whole environment.
# The V8 flags make the garbage collector run earlier, which lowers peak memory. See docs/reference/performance.md.
ENTRYPOINT ["deno", "run", "--cached-only", "--no-prompt", "--v8-flags=--heap-growing-percent=30,--max-semi-space-size=2,--optimize-for-size", \
  "--allow-env=EDB_*,AWS_*,KUBERNETES_SERVICE_HOST,KUBERNETES_SERVICE_PORT,KUBECONFIG,HOME,POD_NAME,POD_NAMESPACE,HTTP_PROXY,HTTPS_PROXY,ALL_PROXY,NO_PROXY,http_proxy,https_proxy,all_proxy,no_proxy", "--ignore-env", \
  "--allow-read=/app/dist,/home/nonroot,/var/run/secrets/kubernetes.io/serviceaccount,/var/run/secrets/eks.amazonaws.com/serviceaccount,/var/run/secrets/pods.eks.amazonaws.com/serviceaccount,/etc/externaldatabase", \
  "--allow-net", \
  "main.ts"]
CMD ["--help"]
