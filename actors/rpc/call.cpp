#include "actors/rpc/call.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/rpc.capnp.h>

MUSTER_MESSAGE(rpc::call_failure, CallFailure, (code, Code), (detail, Detail))
MUSTER_MESSAGE(rpc::flag, Flag, (value, Value))
MUSTER_MESSAGE(rpc::query_upload, QueryUpload, (id, Id))
MUSTER_MESSAGE(rpc::query_upload::reply, UploadProgress, (bytes, Bytes))
