#include "actors/images/calls.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/images.capnp.h>

MUSTER_MESSAGE(images::list_chunks, ListChunks, (fingerprint, Fingerprint))
MUSTER_MESSAGE(images::read_image, ReadImage, (fingerprint, Fingerprint), (first, First),
               (bytes, Bytes))
MUSTER_MESSAGE(images::check_image, CheckImage, (fingerprint, Fingerprint))
MUSTER_MESSAGE(images::fetch_image, FetchImage, (fingerprint, Fingerprint), (sources, Sources))
