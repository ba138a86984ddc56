#include "http/resources/images/image_export.hpp"

#include "actors/images/fetcher.hpp"
#include "http/message/send_file.hpp"
#include "storage/images/fingerprint_check.hpp"
#include "storage/images/image_files.hpp"

namespace muster::http {

namespace {

response image_file_response(const request& r, const image& i, const std::string& path) {
  const auto name = storage::export_name(i.fingerprint, path, i.root_at);
  if (i.root_at != 0)
    return send_form(
        path, {{"metadata", storage::export_name("meta-" + i.fingerprint, path), 0, i.root_at},
               {i.type == machine_type ? storage::disk_name : "rootfs", name, i.root_at,
                i.size_bytes - i.root_at}});
  auto answer = send_file(r, path);
  if (answer.status < 400) answer.headers["Content-Disposition"] = "inline;filename=" + name;
  return answer;
}

/// Makes the response fail in place of its last part if the file is damaged.
void verify_while_sending(images::fetcher& files, const std::string& fingerprint,
                          const std::string& path, response& answer) {
  answer.parts = [&files, fingerprint, next = std::move(answer.parts), left = answer.parts_bytes,
                  check = std::make_shared<storage::fingerprint_check>(
                      path, fingerprint)]() mutable -> result<std::string> {
    auto part = next();
    if (part && part->empty()) return part;
    if (part) left -= part->size();
    const auto good = !part       ? status(part.error())
                      : left == 0 ? check->finish()
                                  : check->advance(part->size());
    if (good) return part;
    warn_on_error(files.replace_damaged(fingerprint),
                  "Failed to replace the damaged file of image " + fingerprint.substr(0, 12));
    return good.error();
  };
}

}  // namespace

result<response> send_intact_image(const workflows::context& ctx, const request& r,
                                   const image& i) {
  const auto path = storage::image_path(ctx.server().data_dir(), i.fingerprint);
  const bool is_large = storage::is_slow_to_check(path);
  MUSTER_TRY(is_large ? ctx.images().fetch(i.head.project, i.fingerprint)
                      : ctx.images().fetch_intact(i.head.project, i.fingerprint));
  auto answer = image_file_response(r, i, path);
  if (is_large && answer.status == 200)
    verify_while_sending(ctx.images(), i.fingerprint, path, answer);
  return answer;
}

}  // namespace muster::http
