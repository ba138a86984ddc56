#include "actors/host/volume_drivers/common/file_system_options.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"

#include <algorithm>
#include <sstream>
#include <sys/mount.h>

namespace muster::host {

namespace {

constexpr std::size_t options_bytes_max = 200;

constexpr std::pair<std::string_view, unsigned long> mount_flags[] = {
    {"defaults", 0},
    {"rw", 0},
    {"discard", 0},
    {"relatime", MS_RELATIME},
    {"noatime", MS_NOATIME},
    {"nodiratime", MS_NODIRATIME},
    {"strictatime", MS_STRICTATIME},
    {"lazytime", MS_LAZYTIME},
    {"nodev", MS_NODEV},
    {"nosuid", MS_NOSUID},
    {"noexec", MS_NOEXEC},
    {"sync", MS_SYNCHRONOUS}};

struct option_rule {
  std::string_view file_system;
  std::string_view option;  ///< an option of mkfs, or "mount"
  /// The allowed values, separated by spaces; empty for an option without a value. A final * stands
  /// for letters and digits.
  std::string_view values;
};

constexpr option_rule option_rules[] = {
    {"ext4", "mount",
     "acl user_xattr barrier data=ordered errors=remount-ro commit=* noauto_da_alloc"},
    {"btrfs", "mount",
     "acl user_subvol_rm_allowed autodefrag nodatacow commit=* compress compress=* "
     "compress-force=*"},
    {"ext4", "-L", "*"},
    {"ext4", "-b", "1024 2048 4096"},
    {"ext4", "-I", "256 512 1024"},
    {"ext4", "-i", "*"},
    {"ext4", "-N", "*"},
    {"ext4", "-m", "*"},
    {"ext4", "-E",
     "nodiscard stride=* stripe_width=* stripe-width=* lazy_itable_init=1 lazy_journal_init=*"},
    {"ext4", "-O",
     "64bit metadata_csum dir_index ^dir_index large_dir ea_inode inline_data fast_commit "
     "^huge_file"},
    {"xfs", "-L", "*"},
    {"xfs", "-K", ""},
    {"xfs", "-b", "size=*"},
    {"xfs", "-n", "size=*"},
    {"xfs", "-s", "size=*"},
    {"xfs", "-i", "size=* maxpct=* sparse=*"},
    {"xfs", "-d", "su=* sw=* sunit=* swidth=*"},
    {"xfs", "-m", "crc=1 reflink=* finobt=* rmapbt=* bigtime=* inobtcount=*"},
    {"btrfs", "-L", "*"},
    {"btrfs", "-K", ""},
    {"btrfs", "-M", ""},
    {"btrfs", "-n", "*"},
    {"btrfs", "-s", "*"},
    {"btrfs", "-m", "single dup"},
    {"btrfs", "-d", "single dup"},
    {"btrfs", "--csum", "crc32c xxhash sha256 blake2"},
    {"btrfs", "-O",
     "extref ^extref no-holes ^no-holes skinny-metadata ^skinny-metadata free-space-tree "
     "block-group-tree"}};

constexpr std::pair<std::string_view, std::string_view> long_btrfs_options[] = {
    {"--label", "-L"},    {"--nodiscard", "-K"},    {"--mixed", "-M"},
    {"--nodesize", "-n"}, {"--sectorsize", "-s"},   {"--metadata", "-m"},
    {"--data", "-d"},     {"--checksum", "--csum"}, {"--features", "-O"}};

const option_rule* rule_for(std::string_view file_system, std::string_view option) {
  for (const auto& [name, same] : long_btrfs_options)
    if (file_system == "btrfs" && option == name) option = same;
  for (const auto& rule : option_rules)
    if (rule.file_system == file_system && rule.option == option) return &rule;
  return nullptr;
}

bool allows(const option_rule& rule, std::string_view value) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == ':' || c == '_' || c == '-' || c == '.';
  };
  std::istringstream patterns{std::string(rule.values)};
  for (std::string pattern; patterns >> pattern;) {
    const auto fixed = pattern.substr(0, pattern.find('*'));
    if (fixed == pattern ? value == fixed
                         : value.size() > fixed.size() && value.starts_with(fixed) &&
                               std::ranges::all_of(value.substr(fixed.size()), is_plain))
      return true;
  }
  return false;
}

failure unsupported_option(const std::string& option, const std::string& program) {
  return fail(errc::bad_request, "The option \"" + option + "\" is not supported for " + program +
                                     ": the manual's page on storage lists the supported options");
}

failure options_too_long() {
  return fail(errc::bad_request, "File system options may have at most " +
                                     std::to_string(options_bytes_max) + " characters");
}

}  // namespace

std::string file_system_in(const string_map& config) {
  const auto name = value_in(config, "block.filesystem");
  return name.empty() ? "ext4" : name;
}

result<mount_options> parse_mount_options(std::string_view file_system, std::string_view text) {
  if (text.size() > options_bytes_max) return options_too_long();
  mount_options parsed;
  const auto* rule = rule_for(file_system, "mount");
  for (const auto& option : units::list(text)) {
    const auto* flag =
        std::ranges::find_if(mount_flags, [&](const auto& one) { return one.first == option; });
    if (flag != std::end(mount_flags))
      parsed.flags |= flag->second;
    else if (rule && allows(*rule, option))
      parsed.data += "," + option;
    else if (!option.empty())
      return unsupported_option(option, "mounting " + std::string(file_system));
  }
  return parsed;
}

result<std::vector<std::string>> parse_create_options(std::string_view file_system,
                                                      std::string_view text) {
  if (text.size() > options_bytes_max) return options_too_long();
  const auto program = "mkfs." + std::string(file_system);
  std::vector<std::string> arguments;
  std::istringstream words{std::string(text)};
  for (std::string word; words >> word;) {
    const bool is_long = word.starts_with("--");
    const auto name = word.substr(0, is_long ? word.find('=') : 2);
    auto value = word.substr(std::min(word.size(), name.size() + (is_long ? 1 : 0)));
    const auto* rule = rule_for(file_system, name);
    if (!rule) return unsupported_option(word, program);
    arguments.emplace_back(rule->option);
    if (rule->values.empty() && value.empty()) continue;
    if (value.empty()) words >> value;
    if (value.empty() || !std::ranges::all_of(units::list(value),
                                              [&](const auto& one) { return allows(*rule, one); }))
      return unsupported_option(name + " " + value, program);
    arguments.push_back(value);
  }
  return arguments;
}

}  // namespace muster::host
