#include "actors/membership/calls.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/membership.capnp.h>

MUSTER_MESSAGE(tls::pem_pair, CertificatePair, (certificate, Certificate), (key, Key))
MUSTER_MESSAGE(membership::calls::get_certificate, GetCertificate)
MUSTER_MESSAGE(membership::calls::stage_certificate, StageCertificate, (pair, Pair))
MUSTER_MESSAGE(membership::calls::drop_staged_certificate, DropStagedCertificate)
MUSTER_MESSAGE(membership::calls::notify_removal, NotifyRemoval, (text, Text), (is_forced, Forced))
