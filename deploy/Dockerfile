# From the top folder: docker build -t muster -f deploy/Dockerfile .
ARG BASE=debian:12-slim
# An image with /bin/micromamba, which installs the compiler.
ARG MICROMAMBA=mambaorg/micromamba:2

FROM $MICROMAMBA AS micromamba

FROM $BASE AS build
WORKDIR /src
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY tools/dev tools/packages.txt tools/get-incus-client tools/get-toolchain tools/
COPY tools/development tools/development
RUN apt-get update -q && apt-get install -yq --no-install-recommends ca-certificates && tools/get-toolchain
RUN tools/dev setup && tools/get-incus-client /usr/local/bin
COPY . .
RUN tools/dev build release --target musterd muster muster-scriptlet
# What the programs link, and what they start.
RUN mkdir -p /made/bin /made/share && cp -r build/release/bin/muster* build/release/bin/lib /usr/local/bin/incus deploy/*.sh /made/bin/ && \
    tools/make-image /made/share/tiny.tar.gz && \
    { ldd /made/bin/musterd /made/bin/muster-box /made/bin/muster | awk '$3 ~ "^/(usr/)?lib/" { sub(".*/lib/", "*/lib/", $3); print $3 }' | sort -u | xargs dpkg -S | \
      cut -d: -f1; printf '%s\n' lxc uidmap iproute2 netbase nftables dnsmasq-base dnsmasq-utils btrfs-progs xz-utils squashfs-tools-ng rsync openssl; } | sort -u >/made/packages

FROM $BASE
COPY --from=build /made/packages /tmp/
RUN apt-get update -q; DEBIAN_FRONTEND=noninteractive xargs -a /tmp/packages apt-get install -yq --no-install-recommends && \
    rm -rf /var/lib/apt/lists/* && \
    printf 'root:1000000:1000000000\n' | tee /etc/subuid >/etc/subgid && \
    mkdir -p /root/.config/incus && touch /root/.config/incus/config.yml
COPY --from=build /made/bin/ /usr/local/bin/
COPY --from=build /made/share/ /usr/share/muster/
ENV INCUS_DIR=/var/lib/muster
ENTRYPOINT ["enter.sh"]
