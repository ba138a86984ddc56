package main

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
)

// The text form of UEFI device paths. A node that nodeForms lacks has the specification's generic
// form, Path(TYPE,SUBTYPE,HEX).

// nodeForm describes a node. The layout lists the fields in binary order, each as ARGUMENT:FORMAT or
// as constant bytes in hexadecimal. A field "=ARGUMENT:WORD" is a constant argument without bytes.
type nodeForm struct {
	name          string
	kind, subtype byte
	layout        string
}

var nodeForms = []nodeForm{
	{"Pci", 1, 1, "1:1 0:1"},
	{"MemoryMapped", 1, 3, "0:4 1:8 2:8"},
	{"VenHw", 1, 4, "0:guid 1:hex"},
	{"Ctrl", 1, 5, "0:4"},
	{"PciRoot", 2, 1, "d041030a 0:4"},
	{"PcieRoot", 2, 1, "d041080a 0:4"},
	{"Serial", 2, 1, "d0410105 0:4"},
	{"Keyboard", 2, 1, "d0410103 0:4"},
	{"AcpiAdr", 2, 3, "0:4"},
	{"Scsi", 3, 2, "0:2 1:2"},
	{"USB", 3, 5, "0:1 1:1"},
	{"VenMsg", 3, 10, "0:guid 1:hex"},
	{"MAC", 3, 11, "0:mac " + strings.Repeat("00", 26) + " 1:1"},
	{"UsbClass", 3, 15, "0:2 1:2 2:1 3:1 4:1"},
	{"Unit", 3, 17, "0:1"},
	{"Sata", 3, 18, "0:2 1:2 2:2"},
	{"Uri", 3, 24, "0:text"},
	{"HD", 4, 1, "0:4 =1:GPT 3:8 4:8 2:guid 0202"},
	{"HD", 4, 1, "0:4 =1:MBR 3:8 4:8 2:4 " + strings.Repeat("00", 12) + "0101"},
	{"CDROM", 4, 2, "0:4 1:8 2:8"},
	{"VenMedia", 4, 3, "0:guid 1:hex"},
	{"FvFile", 4, 6, "0:guid"},
	{"Fv", 4, 7, "0:guid"},
}

const (
	nodeArgumentsMax       = 5
	mediaNode, fileSubtype = 4, 4
	endNode                = 0x7f
	endOfInstance          = 0x01
	endOfPath              = 0xff
)

func fromHex(text string) []byte {
	data, err := hex.DecodeString(text)
	require(err == nil, "%q is not hexadecimal", text)
	return data
}

func (f nodeForm) text(c *cursor) string {
	arguments := make([]string, nodeArgumentsMax)
	for _, item := range strings.Fields(f.layout) {
		place, format, isArgument := strings.Cut(item, ":")
		if !isArgument {
			c.take(uint64(len(item) / 2))
			continue
		}
		to := &arguments[parseNumber(strings.TrimPrefix(place, "="))]
		switch {
		case place[0] == '=':
			*to = format
		case format == "guid":
			*to = c.guid()
		case format == "hex":
			*to = hex.EncodeToString(c.all())
		case format == "mac":
			*to = hex.EncodeToString(c.take(6))
		case format == "text":
			*to = string(c.all())
		default:
			*to = fmt.Sprintf("%#x", c.number(parseNumber(format)))
		}
	}
	return f.name + "(" + strings.TrimRight(strings.Join(arguments, ","), ",") + ")"
}

func (f nodeForm) node(list string) []byte {
	var data []byte
	arguments := make([]string, strings.Count(f.layout, ":"))
	copy(arguments, strings.SplitN(list, ",", len(arguments)))
	for _, item := range strings.Fields(f.layout) {
		place, format, isArgument := strings.Cut(item, ":")
		if !isArgument {
			data = append(data, fromHex(item)...)
			continue
		}
		given := strings.TrimSpace(arguments[parseNumber(strings.TrimPrefix(place, "="))])
		switch {
		case place[0] == '=':
			require(given == "" || strings.EqualFold(given, format), "%q is not %s", given, format)
		case format == "guid":
			data = append(data, guidBytes(given)...)
		case format == "hex" || format == "mac":
			require(format == "hex" || len(given) == 12, "%q is not a MAC address", given)
			data = append(data, fromHex(given)...)
		case format == "text":
			data = append(data, given...)
		default:
			data = append(data, numberBytes(parseNumber(given), parseNumber(format))...)
		}
	}
	return nodeBytes(f.kind, f.subtype, data)
}

func nodeBytes(kind, subtype byte, data []byte) []byte {
	return joined([]byte{kind, subtype}, numberBytes(len(data)+4, 2), data)
}

func encodeNode(text string) (node []byte) {
	name, list, hasArguments := strings.Cut(strings.TrimSuffix(text, ")"), "(")
	if !hasArguments || strings.HasPrefix(text, `\`) {
		return nodeBytes(mediaNode, fileSubtype, wideBytes(text))
	}
	if strings.EqualFold(name, "Path") {
		fields := nodeForm{layout: "0:1 1:1 2:hex"}.node(list)[4:]
		return nodeBytes(fields[0], fields[1], fields[2:])
	}
	for _, form := range nodeForms {
		if node == nil && strings.EqualFold(name, form.name) {
			_ = attempt(func() { node = form.node(list) }) // another form may have the same name
		}
	}
	require(node != nil, "the device path node %q is invalid or unsupported: write it as Path(TYPE,SUBTYPE,HEX)", text)
	return node
}

func decodeNode(kind, subtype byte, data []byte) string {
	text := fmt.Sprintf("Path(%#x,%#x,%x)", kind, subtype, data)
	useIfExact := func(decode func(*cursor) string) {
		_ = attempt(func() {
			if found := decode(&cursor{data}); bytes.Equal(encodeNode(found), nodeBytes(kind, subtype, data)) {
				text = found
			}
		})
	}
	useIfExact((*cursor).wideText)
	for _, form := range nodeForms {
		if form.kind == kind && form.subtype == subtype {
			useIfExact(form.text)
		}
	}
	return text
}

// nodePattern matches up to the next slash outside parentheses.
var nodePattern = regexp.MustCompile(`(\([^)]*\)|[^/])+`)

// devicePath is the list of a path's instances.
var devicePath = codec{func(c *cursor) any {
	var instances, nodes []string
	for {
		head := c.take(2)
		data := c.take(c.number(2) - 4)
		if head[0] != endNode {
			nodes = append(nodes, decodeNode(head[0], head[1], data))
			continue
		}
		instances, nodes = append(instances, strings.Join(nodes, "/")), nil
		if head[1] == endOfPath {
			return instances
		}
	}
}, func(v any) (data []byte) {
	for i, instance := range as[[]any](v) {
		if i != 0 {
			data = append(data, nodeBytes(endNode, endOfInstance, nil)...)
		}
		for _, node := range nodePattern.FindAllString(as[string](instance), -1) {
			data = append(data, encodeNode(node)...)
		}
	}
	return append(data, nodeBytes(endNode, endOfPath, nil)...)
}}
