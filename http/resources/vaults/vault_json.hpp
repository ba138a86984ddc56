#pragma once
#include "actors/vaults/restic.hpp"
#include "http/message/metric_page.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/state_view.hpp"

/// Renders the status of vaults as JSON and metrics. docs/reference/api.md describes the fields.
namespace muster::http {

/// Writes a vault without its secrets, and leaves the JSON object open.
void begin_vault(json_writer& w, const state_view& s, const vault& v);
/// Writes the backup status of each object in the vault, and the outstanding restore steps.
void write_vault_notes(json_writer& w, const state_view& s, const vault& v);
/// Writes the backups of a repository as a JSON array, each with the identity (origin) and the
/// current name of the saved object.
void write_vault_backups(json_writer& w, const state_view& s,
                         const std::vector<workflows::saved_backup>& all);
void write_vault_metrics(metric_page& page, const state_view& s);

}  // namespace muster::http
