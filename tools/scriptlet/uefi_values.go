package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// codec converts between the bytes of a UEFI variable and the JSON value that the API shows as `data`.
type codec struct {
	decode func(*cursor) any
	encode func(any) []byte
}

type jsonObject = map[string]any

// as returns a JSON value as T, and null as T's zero value.
func as[T any](value any) T {
	typed, ok := value.(T)
	require(ok || value == nil, "%s has the wrong type", toJSON(value))
	return typed
}

func toJSON(value any) string {
	text, err := json.Marshal(value)
	require(err == nil, "%w", err)
	return string(text)
}

func fromJSON[T any](text []byte) (value T) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&value)
	require(err == nil, "invalid JSON: %w", err)
	return value
}

func parseNumber(text string) uint64 {
	n, err := strconv.ParseUint(text, 0, 64)
	require(err == nil || text == "", "%q is not an unsigned number", text)
	return n
}

func fromBase64(value any) []byte {
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(as[string](value), "=\n"))
	require(err == nil, "%w", err)
	return data
}

func indexIn(names []string, name string) int {
	i := 0
	for i < len(names) && names[i] != name {
		i++
	}
	require(i < len(names), "%q is not one of %s", name, strings.Join(names, ", "))
	return i
}

func unsigned(size uint64) codec {
	return codec{func(c *cursor) any { return c.number(size) },
		func(v any) []byte { return numberBytes(parseNumber(string(as[json.Number](v))), size) }}
}

func bitIf(value any, bit uint64) uint64 {
	if as[bool](value) {
		return bit
	}
	return 0
}

var boolean = codec{func(c *cursor) any { return c.number(1) != 0 }, func(v any) []byte { return numberBytes(bitIf(v, 1), 1) }}

func narrowText(terminator string) codec {
	return codec{func(c *cursor) any { return strings.TrimSuffix(string(c.all()), terminator) },
		func(v any) []byte { return []byte(as[string](v) + terminator) }}
}

func enumeration(size uint64, names ...string) codec {
	return codec{func(c *cursor) any {
		n := c.number(size)
		require(n < uint64(len(names)), "the value is unknown")
		return names[n]
	}, func(v any) []byte { return numberBytes(indexIn(names, as[string](v)), size) }}
}

// numbered is a reference such as Boot0001.
func numbered(format string, size uint64) codec {
	return codec{func(c *cursor) any { return fmt.Sprintf(format, c.number(size)) }, func(v any) []byte {
		var n uint64
		_, err := fmt.Sscanf(strings.ToLower(as[string](v)), strings.ToLower(format), &n)
		require(err == nil && strings.EqualFold(fmt.Sprintf(format, n), as[string](v)), "%q must have the form "+format, v, 1)
		return numberBytes(n, size)
	}}
}

func sequence(of codec) codec {
	return codec{func(c *cursor) any {
		all := []any{}
		for len(c.rest) != 0 {
			all = append(all, of.decode(c))
		}
		return all
	}, func(v any) (data []byte) {
		for _, one := range as[[]any](v) {
			data = append(data, of.encode(one)...)
		}
		return data
	}}
}

// bitFlags names the bits of a number, from the lowest. A flag is true if its bit differs from idle.
func bitFlags(size, idle uint64, names ...string) codec {
	return codec{func(c *cursor) any {
		bits, all := c.number(size)^idle, jsonObject{}
		for i, name := range names {
			all[name] = bits>>i&1 != 0
		}
		delete(all, "")
		return all
	}, func(v any) []byte {
		bits := idle
		for name, isSet := range as[jsonObject](v) {
			bits ^= bitIf(isSet, 1<<indexIn(names, name))
		}
		return numberBytes(bits, size)
	}}
}

var resolution = codec{func(c *cursor) any { return jsonObject{"width": c.number(4), "height": c.number(4)} }, func(v any) []byte {
	return joined(unsigned(4).encode(as[jsonObject](v)["width"]), unsigned(4).encode(as[jsonObject](v)["height"]))
}}

var loadCategory = enumeration(3, "boot", "app")

// loadOption is EFI_LOAD_OPTION.
var loadOption = codec{func(c *cursor) any {
	flags, category, pathBytes := c.number(1), loadCategory.decode(c), c.number(2)
	option := jsonObject{"active": flags&1 != 0, "force_reconnect": flags&2 != 0, "hidden": flags&8 != 0,
		"category": category, "description": c.wideText()}
	option["paths"] = sequence(devicePath).decode(&cursor{c.take(pathBytes)})
	if len(c.rest) != 0 {
		option["optional_data"] = c.all()
	}
	return option
}, func(v any) []byte {
	option := as[jsonObject](v)
	paths := sequence(devicePath).encode(option["paths"])
	flags := bitIf(option["active"], 1) | bitIf(option["force_reconnect"], 2) | bitIf(option["hidden"], 8)
	return joined(numberBytes(flags, 1), loadCategory.encode(option["category"]), numberBytes(len(paths), 2),
		wideBytes(as[string](option["description"])), paths, fromBase64(option["optional_data"]))
}}

var signatureTypes = map[string]string{
	"pkcs7": "4aafd29d-68df-49ee-8aa9-347d375665a7", "rsa2048": "3c5766e8-269c-4e34-aa14-ed776e85b3b6",
	"rsa2048-sha1": "67f8444f-8743-48f1-a328-1eaab8736080", "rsa2048-sha256": "e2b36190-879b-4a3d-ad8d-f2e7bba32784",
	"sha1": "826ca512-cf10-4ac9-b187-be01496631bd", "sha224": "0b6e5233-a65c-44c9-9407-d9ab83bfc8bd",
	"sha256": "c1c41626-504c-4092-aca9-41f936934328", "sha384": "ff3e5307-9fd0-48c9-85f1-8ad56c701e01",
	"sha512": "093e0fae-a6c4-4f50-9f1b-d41e2b89c19a", "sm3": "57347f87-7a9b-403a-b93c-dc4afb7a0ebc",
	"x509": "a5c059a1-94e4-4aa7-87b5-ab155c2bf072", "x509-sha256": "3bd2a492-96c0-4079-b420-fcf98ef103ed",
	"x509-sha384": "7076876e-80c2-4ee6-aad2-28b349a6865b", "x509-sha512": "446dbf63-2502-4cda-bcfa-2465d2b0fe9d",
	"x509-sm3": "60d807e5-10b4-49a9-9331-e40437888d37",
}

const signatureHeadBytes = 28

// signatureList is EFI_SIGNATURE_LIST.
var signatureList = codec{func(c *cursor) any {
	guid, size, headerBytes, entryBytes := c.guid(), c.number(4), c.number(4), c.number(4)
	body, list := &cursor{c.take(size - signatureHeadBytes)}, jsonObject{}
	for name, known := range signatureTypes {
		if known == guid {
			list["type"] = name
		}
	}
	if headerBytes != 0 {
		list["header"] = body.take(headerBytes)
	}
	entry := func(c *cursor) any { return jsonObject{"owner": c.guid(), "data": c.take(entryBytes - 16)} }
	list["entries"] = sequence(codec{decode: entry}).decode(body)
	return list
}, func(v any) []byte {
	list := as[jsonObject](v)
	var entries [][]byte
	for _, one := range as[[]any](list["entries"]) {
		entry := as[jsonObject](one)
		entries = append(entries, joined(guidBytes(as[string](entry["owner"])), fromBase64(entry["data"])))
	}
	return signatureListBytes(as[string](list["type"]), fromBase64(list["header"]), entries...)
}}

func signatureListBytes(kind string, header []byte, entries ...[]byte) []byte {
	require(signatureTypes[kind] != "", "the signature type %q is unknown", kind)
	if len(entries) == 0 {
		return nil
	}
	for _, entry := range entries {
		require(len(entry) == len(entries[0]), "the entries of a signature list must have the same size")
	}
	body := joined(header, joined(entries...))
	return joined(guidBytes(signatureTypes[kind]), numberBytes(signatureHeadBytes+len(body), 4),
		numberBytes(len(header), 4), numberBytes(len(entries[0]), 4), body)
}

const (
	globalGUID   = "8be4df61-93ca-11d2-aa0d-00e098032b8c"
	securityGUID = "d719b2cb-3d3a-4596-a3bc-dad00e67656f"
	shimGUID     = "605dab50-e046-4300-abb6-3dd810dd8b23"
	incusGUID    = "7b3743d8-4c1f-420a-b4d7-3654fa4792cc"
)

// vendors lists the known variables, by a regular expression for their names.
var vendors = []struct {
	guid, name string
	codecs     map[string]codec
}{
	{globalGUID, "EFI_GLOBAL_VARIABLE", map[string]codec{
		"(Boot|Driver|SysPrep|OsRecovery|PlatformRecovery)[0-9A-F]{4}": loadOption,

		"BootNext": numbered("Boot%04X", 2), "BootOrder": sequence(numbered("Boot%04X", 2)),
		"DriverOrder": sequence(numbered("Driver%04X", 2)), "ConIn|ConOut|ErrOut": devicePath,
		"PK|KEK": sequence(signatureList), "(Platform)?Lang": narrowText("\x00"), "Timeout": unsigned(2),
		"OsIndications": bitFlags(8, 0, "boot_to_fw_ui", "timestamp_revocation", "file_capsule_delivery_supported",
			"fmp_capsule_supported", "capsule_result_var_supported", "start_os_recovery", "start_platform_recovery",
			"json_config_data_refresh")}},
	{securityGUID, "EFI_IMAGE_SECURITY_DATABASE", map[string]codec{"db[rtx]?": sequence(signatureList)}},
	{shimGUID, "SHIM_LOCK", map[string]codec{"MokList": sequence(signatureList), "SbatLevel": narrowText("")}},
	{incusGUID, "INCUS", nil},
	{"04b37fe8-f6ae-480b-bdd5-37d98c5e89aa", "EDKII_VAR_ERROR_FLAG",
		map[string]codec{"VarErrorFlag": bitFlags(1, 0xff, "user_error", "", "", "", "system_error")}},
	{"4b47d616-a8d6-4552-9d44-ccad2e0f4cf9", "ISCSI_CONFIG", map[string]codec{"InitialAttemptOrder": sequence(numbered("Attempt %d", 1))}},
	{"6339d487-26ba-424b-9a5d-687e25d740bc", "TCG2_CONFIG_FORM_SET",
		map[string]codec{"TCG2_(CONFIGURATION|DEVICE_DETECTION)": enumeration(1, "none", "1.2", "2.0")}},
	{"7235c51c-0c80-4cab-87ac-3b084a6304b1", "OVMF_PLATFORM_CONFIG", map[string]codec{"PlatformConfig": resolution}},
	{"9073e4e0-60ec-4b6e-9903-4c223c260f3c", "EFI_VENDOR_KEYS_NV", map[string]codec{"VendorKeysNv": boolean}},
	{"bb983ccf-151d-40e1-a07b-4a17be168292", "MEMORY_OVERWRITE_REQUEST_CONTROL_LOCK",
		map[string]codec{"MemoryOverwriteRequestControlLock": enumeration(1, "unlocked", "locked_without_key", "locked_with_key")}},
	{"c076ec0c-7028-4399-a072-71ee5c448b9f", "EFI_CUSTOM_MODE_ENABLE", map[string]codec{"CustomMode": boolean}},
	{"e20939be-32d4-41be-a150-897f85d49829", "MEMORY_ONLY_RESET_CONTROL",
		map[string]codec{"MemoryOverwriteRequestControl": bitFlags(1, 0, "clear_memory", "", "", "", "disable_autodetect")}},
	{"eb704011-1402-11d3-8e77-00a0c969723b", "MTC", map[string]codec{"MTC": unsigned(4)}},
	{"f0a30bc7-af08-4556-99c4-001009c93a44", "EFI_SECURE_BOOT_ENABLE_DISABLE", map[string]codec{"SecureBootEnable": boolean}},
	{"fab7e9e1-39dd-4f2b-8408-e20e906cb6de", "HD_BOOT_DEVICE_PATH_VARIABLE", map[string]codec{"HDDP": devicePath}},
}

var ignoredInVendorName = regexp.MustCompile(`(?i)[-_]|(vendor)?[-_]?(guid)?$`)

// vendorGUID returns a GUID in lower case. It also accepts the names in vendors.
func vendorGUID(text string) string {
	for _, vendor := range vendors {
		if strings.EqualFold(strings.ReplaceAll(vendor.name, "_", ""), ignoredInVendorName.ReplaceAllString(text, "")) {
			return vendor.guid
		}
	}
	return (&cursor{guidBytes(text)}).guid()
}

func codecOf(guid, name string) (found codec) {
	for _, vendor := range vendors {
		for pattern, known := range vendor.codecs {
			if vendor.guid == guid && regexp.MustCompile("^("+pattern+")$").MatchString(name) {
				found = known
			}
		}
	}
	require(found.encode != nil, "the format of the variable is unknown: set its binary value instead")
	return found
}
