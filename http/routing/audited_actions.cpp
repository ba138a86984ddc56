#include "http/routing/audited_actions.hpp"

#include <algorithm>
#include <iterator>

namespace muster::http {

namespace {

constexpr audited_action audited_actions[] = {
    {"GET", "/1.0/images/{fingerprint}/export", "image-retrieved", 3},
    {"POST", "/1.0/images/{fingerprint}/export", "image-transfer-requested", 3},
    {"POST", "/1.0/images/{fingerprint}/refresh", "image-refreshed", 3},
    {"POST", "/1.0/images/{fingerprint}/secret", "image-secret-created", 3},
    {"POST", "/1.0/instances/{name}/console", "instance-console", 3},
    {"GET", "/1.0/instances/{name}/console", "instance-console-retrieved", 3},
    {"GET", "/1.0/instances/{name}/output", "instance-console-retrieved", 3},
    {"DELETE", "/1.0/instances/{name}/console", "instance-console-reset", 3},
    {"POST", "/1.0/instances/{name}/exec", "instance-exec", 3},
    {"GET", "/1.0/instances/{name}/files", "instance-file-retrieved", 3},
    {"POST", "/1.0/instances/{name}/files", "instance-file-pushed", 3},
    {"DELETE", "/1.0/instances/{name}/files", "instance-file-deleted", 3},
    {"GET", "/1.0/instances/{name}/logs/{file}", "instance-log-retrieved", 5},
    {"DELETE", "/1.0/instances/{name}/logs/{file}", "instance-log-deleted", 5},
    {"GET", "/1.0/instances/{name}/metadata", "instance-metadata-retrieved", 3},
    {"PUT", "/1.0/instances/{name}/metadata", "instance-metadata-updated", 3},
    {"PATCH", "/1.0/instances/{name}/metadata", "instance-metadata-updated", 3},
    {"GET", "/1.0/instances/{name}/metadata/templates", "instance-metadata-template-retrieved", 5},
    {"POST", "/1.0/instances/{name}/metadata/templates", "instance-metadata-template-created", 5},
    {"DELETE", "/1.0/instances/{name}/metadata/templates", "instance-metadata-template-deleted", 5},
    {"GET", "/1.0/instances/{name}/backups/{backup}/export", "instance-backup-retrieved", 5},
    {"GET", "/1.0/instances/{name}/sftp", "instance-sftp-opened", 3},
    {"POST", "/1.0/instances/{name}/port-forward", "instance-port-forwarded", 3},
    {"GET", "/1.0/instances/{name}/debug/memory", "instance-memory-retrieved", 3},
    {"POST", "/1.0/instances/{name}/debug/repair", "instance-repaired", 3},
    {"PATCH", "/1.0/instances/{name}/nvram", "instance-nvram-updated", 3},
    {"PUT", "/1.0/instances/{name}/nvram/{guid}/{variable}", "instance-nvram-updated", 3},
    {"DELETE", "/1.0/instances/{name}/nvram/{guid}/{variable}", "instance-nvram-updated", 3},
    {"GET", "/1.0/instances/{name}/nbd", "instance-nbd-opened", 3},
    {"POST", "/1.0/instances/{name}/bitmaps", "instance-bitmap-created", 3},
    {"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/nbd", "storage-volume-nbd-opened", 6},
    {"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/bitmaps",
     "storage-volume-bitmap-created", 6},
    {"DELETE", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/bitmaps/{bitmap}",
     "storage-volume-bitmap-deleted", 6},
    {"DELETE", "/1.0/instances/{name}/logs/exec-output/{file}", "instance-log-deleted", 6},
    {"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/sftp", "storage-volume-sftp-opened",
     6},
    {"POST", "/1.0/vaults/{name}/run", "vault-run-requested", 3},
    {"POST", "/1.0/vaults/{name}/check", "vault-check-requested", 3},
    {"POST", "/1.0/vaults/{name}/cancel", "vault-cancel-requested", 3},
    {"POST", "/1.0/vaults/{name}/restore", "vault-restore-requested", 3},
    {"DELETE", "/1.0/operations/{id}", "operation-cancelled", 3},
    {"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/files",
     "storage-volume-file-retrieved", 6},
    {"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/files", "storage-volume-file-pushed",
     6},
    {"DELETE", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/files",
     "storage-volume-file-deleted", 6},
    {"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups/{backup}/export",
     "storage-volume-backup-retrieved", 8}};

}  // namespace

const audited_action* audited_action_of(const endpoint& asked) {
  const auto* const at = std::find_if(std::begin(audited_actions), std::end(audited_actions),
                                      [&](const audited_action& one) {
                                        return one.path == asked.path && one.method == asked.method;
                                      });
  return at == std::end(audited_actions) ? nullptr : at;
}

}  // namespace muster::http
