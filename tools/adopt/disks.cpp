#include "actors/instances/box/process.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/image_writer.hpp"
#include "tools/adopt/newcomer.hpp"

#include <filesystem>
#include <iostream>

/// Disks in files, which qemu-img reads.
namespace muster::adopt {

namespace {

using namespace std::chrono_literals;

std::string path_of(int fd) {
  return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(fd);
}

result<std::string> qemu_img(std::vector<std::string> words) {
  words.insert(words.begin(), "qemu-img");
  return instances::run_program(words, 24h, "qemu-utils");
}

/// Whether its first bytes name a partition for UEFI. None: they are those of no disk that boots.
std::optional<bool> has_efi_partition(const std::string& head) {
  constexpr std::size_t first_type = 450;
  constexpr std::size_t entry = 16;
  constexpr std::size_t mark_at = 510;
  constexpr std::string_view in_gpt(
      "\x28\x73\x2a\xc1\x1f\xf8\xd2\x11\xba\x4b\x00\xa0\xc9\x3e\xc9\x3b", 16);
  if (head.size() < mark_at + 2 || head.substr(mark_at, 2) != "\x55\xaa") return std::nullopt;
  for (std::size_t at = first_type; at < mark_at; at += entry)
    if (head[at] == '\xef') return true;
  return head.find(in_gpt) != std::string::npos;
}

/// Of the file's name, what a host name may have.
std::string name_for(const std::string& file) {
  constexpr std::size_t name_max = 60;
  auto name = std::filesystem::path(file).stem().string().substr(0, name_max);
  std::replace_if(
      name.begin(), name.end(), [](unsigned char c) { return std::isalnum(c) == 0; }, '-');
  while (name.ends_with('-')) name.pop_back();
  return name.empty() || std::isalpha(static_cast<unsigned char>(name[0])) == 0 ? "vm" + name
                                                                                : name;
}

}  // namespace

status bring_machine(const wishes& with, const newcomer& one, int disk) {
  return with.here.upload("/1.0/instances" + in_project(with.project), [&](int to) {
    auto out = storage::image_writer::begin(to, "lz4");
    auto written = out ? out->add_file("backup/index.yaml", index_of(one)) : out.error();
    if (written) written = out->add_disk("backup/virtual-machine.img", disk);
    return written ? out->finish() : written;
  });
}

namespace {

/// The text at the head of a vmdk may name any file of this server as a part of the disk.
status check_extents(const json_object& about, const std::filesystem::path& file) {
  const auto data = about.object("format-specific").object("data");
  for (const auto& part : data.objects("extents").value_or(std::vector<json_object>{})) {
    const std::filesystem::path at = part.text("filename");
    std::error_code unknown;
    const bool is_beside = at.parent_path() == file.parent_path() && at.extension() == ".vmdk" &&
                           !std::filesystem::is_symlink(at, unknown);
    if (at != file && !is_beside)
      return fail(errc::bad_request,
                  "the disk needs " + at.string() + ", which is no .vmdk file beside it");
  }
  return ok();
}

}  // namespace

status adopt_disk(const wishes& with) {
  const auto file =
      std::filesystem::absolute(with.what).string();  // so no protocol is read into it
  const auto said = qemu_img({"info", "--output=json", file});
  const auto about = said ? json_object::parse(*said) : said.error();
  if (!about) return about.error();
  if (about->has("backing-filename") ||
      about->object("format-specific").object("data").has("data-file"))
    return fail(errc::bad_request,
                "the disk needs another file: make it whole with qemu-img convert");
  if (auto near = check_extents(*about, file); !near) return near;
  const auto format = about->text("format");
  const auto scratch = scratch_file(with);
  if (!scratch) return scratch.error();
  const storage::descriptor raw(*scratch);
  const auto read = qemu_img({"dd", "-f", format, "-O", "raw", "bs=65536", "count=1", "if=" + file,
                              "of=" + path_of(raw.fd)});
  if (!read) return read.error();
  std::string head(1U << 16, '\0');
  head.resize(storage::read_at(raw.fd, 0, head.data(), head.size()).value_or(0));
  const auto has_efi = has_efi_partition(head);
  if (!has_efi && with.firmware.empty())
    return fail(errc::bad_request, with.what +
                                       " is no disk that boots, no archive of Proxmox and no "
                                       "export of Incus; if it is a disk, name its --firmware");
  newcomer one{name_for(file), machine_type};
  one.profiles = {"default"};
  one.config["security.secureboot"] = "false";
  if (with.firmware.empty() ? !*has_efi : with.firmware == "bios")
    one.config["security.csm"] = "true";
  one.devices["root"] = {{"type", "disk"},
                         {"path", "/"},
                         {"pool", ""},
                         {"size", std::to_string(about->number("virtual-size"))}};
  if (!with.network.empty()) one.devices["eth0"] = {{"type", "nic"}};
  settle_alone(with, one);
  print(one);
  if (auto free = check_free(with, one); !free || !with.does_it) return free;
  std::cout << "reading its disk, of format " << format << std::endl;
  const auto made = qemu_img({"convert", "-f", format, "-O", "raw", file, path_of(raw.fd)});
  return made ? bring_machine(with, one, raw.fd) : made.error();
}

}  // namespace muster::adopt
