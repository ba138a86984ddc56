#pragma once
#include "http/message/metric_page.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// Of the instances that run on this member, as far as the caller sees them; Incus's names.
void write_instance_metrics(metric_page& page, api& a, const state_view& s, const caller& who);

}  // namespace muster::http
