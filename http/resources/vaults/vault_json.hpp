#pragma once
#include "http/resources/metrics/metric_page.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/state_view.hpp"

/// How vaults stand, for people and programs. docs/api.md has the fields.
namespace muster::http {

/// Without its secrets; the object stays open.
void begin_vault(json_writer& w, const state_view& s, const vault& v);
/// What goes there, one by one.
void write_vault_notes(json_writer& w, const state_view& s, const vault& v);
/// What no warning says: that one rests, or has not run for long.
std::vector<std::string> idle_vaults(const state_view& s);
void write_vault_metrics(metric_page& page, const state_view& s);

}  // namespace muster::http
