#pragma once
#include "schemas/state_view.hpp"

/// What the records said of an instance or a volume when it was saved. It lies beside the files as
/// JSON, which people can read who have restic alone.
namespace muster::workflows {

inline constexpr const char* saved_record_name = "record.json";

struct saved_volume {
  std::string pool;
  volume row;
  /// Where its files lie in the backup.
  [[nodiscard]] std::string folder() const { return "volumes/" + pool + "/" + row.name; }
};

struct saved_record {
  project in;
  std::optional<instance> it;  ///< none: it is of a volume alone
  std::vector<profile> profiles{};
  std::vector<saved_volume> volumes{};
};

/// @param of an instance or a volume. None: it has gone.
std::optional<saved_record> record_to_save(const state_view& s, const row_key& of);
std::string text_of(const saved_record& r);
/// Rows have no heads. @errors errc::corrupt
result<saved_record> read_saved_record(const std::string& text);

}  // namespace muster::workflows
