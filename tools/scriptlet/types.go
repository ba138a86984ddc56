package main

import (
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"

	"go.starlark.net/starlark"
)

// The objects that scriptlets see, with the names and the order of fields that they have in Incus:
// both are seen when one is printed. [] is a list, {} a dict with texts as keys, * may be None.
const objects = `
InstancePlacement architecture:string config:{}string devices:{}{}string ephemeral:bool profiles:[]string restore:string disk_only:bool stateful:bool description:string name:string source:InstanceSource instance_type:string type:string start:bool reason:string project:string
InstanceSource type:string certificate:string alias:string fingerprint:string properties:{}string server:string secret:string protocol:string base-image:string mode:string operation:string secrets:{}string source:string live:bool instance_only:bool refresh:bool refresh_exclude_older:bool project:string allow_inconsistent:bool
InstanceResources cpu_cores:int memory_size:int root_disk_size:int
Instance architecture:string config:{}string devices:{}{}string ephemeral:bool profiles:[]string restore:string disk_only:bool stateful:bool description:string created_at:Time expanded_config:{}string expanded_devices:{}{}string name:string status:string status_code:int last_used_at:Time location:string type:string project:string
Time
Project config:{}string description:string name:string used_by:[]string
ClusterMember roles:[]string failure_domain:string description:string config:{}string groups:[]string server_name:string url:string database:bool status:string message:string architecture:string
ClusterMemberState sysinfo:ClusterMemberSysInfo storage_pools:{}StoragePoolState
ClusterMemberSysInfo uptime:int load_averages:[]float total_ram:int free_ram:int shared_ram:int buffered_ram:int total_swap:int free_swap:int processes:int
StoragePoolState space:ResourcesStoragePoolSpace inodes:ResourcesStoragePoolInodes
ResourcesStoragePoolSpace used:int total:int
ResourcesStoragePoolInodes used:int total:int
Resources cpu:ResourcesCPU memory:ResourcesMemory gpu:ResourcesGPU network:ResourcesNetwork storage:ResourcesStorage usb:ResourcesUSB pci:ResourcesPCI serial:ResourcesSerial system:ResourcesSystem load:ResourcesLoad
ResourcesCPU architecture:string sockets:[]ResourcesCPUSocket total:int
ResourcesCPUSocket name:string vendor:string socket:int cache:[]ResourcesCPUCache cores:[]ResourcesCPUCore frequency:int frequency_minimum:int frequency_turbo:int address_sizes:*ResourcesCPUAddressSizes
ResourcesCPUAddressSizes physical_bits:int virtual_bits:int
ResourcesCPUCache level:int type:string size:int
ResourcesCPUCore core:int die:int cluster:int threads:[]ResourcesCPUThread frequency:int flags:[]string
ResourcesCPUThread id:int numa_node:int thread:int online:bool isolated:bool
ResourcesMemory nodes:[]ResourcesMemoryNode hugepages_total:int hugepages_used:int hugepages_size:int used:int total:int
ResourcesMemoryNode numa_node:int hugepages_used:int hugepages_total:int used:int total:int
ResourcesGPU cards:[]ResourcesGPUCard total:int
ResourcesGPUCard driver:string driver_version:string drm:*ResourcesGPUCardDRM sriov:*ResourcesGPUCardSRIOV nvidia:*ResourcesGPUCardNvidia mdev:{}ResourcesGPUCardMdev numa_node:int pci_address:string vendor:string vendor_id:string product:string product_id:string usb_address:string claimed:bool host_use:string
ResourcesGPUCardDRM id:int card_name:string card_device:string control_name:string control_device:string render_name:string render_device:string
ResourcesGPUCardSRIOV current_vfs:int maximum_vfs:int vfs:[]ResourcesGPUCard
ResourcesGPUCardNvidia cuda_version:string nvrm_version:string brand:string model:string uuid:string architecture:string card_name:string card_device:string
ResourcesGPUCardMdev api:string available:int name:string description:string devices:[]string
ResourcesNetwork cards:[]ResourcesNetworkCard total:int
ResourcesNetworkCard driver:string driver_version:string ports:[]ResourcesNetworkCardPort sriov:*ResourcesNetworkCardSRIOV vdpa:*ResourcesNetworkCardVDPA numa_node:int pci_address:string vendor:string vendor_id:string product:string product_id:string firmware_version:string usb_address:string
ResourcesNetworkCardPort id:string address:string port:int protocol:string supported_modes:[]string supported_ports:[]string port_type:string transceiver_type:string auto_negotiation:bool link_detected:bool link_speed:int link_duplex:string infiniband:*ResourcesNetworkCardPortInfiniband
ResourcesNetworkCardPortInfiniband issm_name:string issm_device:string mad_name:string mad_device:string verb_name:string verb_device:string
ResourcesNetworkCardSRIOV current_vfs:int maximum_vfs:int vfs:[]ResourcesNetworkCard
ResourcesNetworkCardVDPA name:string device:string
ResourcesStorage disks:[]ResourcesStorageDisk total:int
ResourcesStorageDisk id:string device:string model:string type:string read_only:bool size:int removable:bool wwn:string numa_node:int device_path:string block_size:int firmware_version:string rpm:int serial:string device_id:string partitions:[]ResourcesStorageDiskPartition pci_address:string usb_address:string
ResourcesStorageDiskPartition id:string device:string read_only:bool size:int partition:int
ResourcesUSB devices:[]ResourcesUSBDevice total:int
ResourcesUSBDevice bus_address:int device_address:int serial:string interfaces:[]ResourcesUSBDeviceInterface vendor:string vendor_id:string product:string product_id:string speed:float claimed:bool host_use:string
ResourcesUSBDeviceInterface class:string class_id:int driver:string driver_version:string number:int subclass:string subclass_id:int
ResourcesSerial devices:[]ResourcesSerialDevice total:int
ResourcesSerialDevice id:string device:string device_id:string device_path:string vendor:string vendor_id:string product:string product_id:string driver:string
ResourcesPCI devices:[]ResourcesPCIDevice total:int
ResourcesPCIDevice driver:string driver_version:string numa_node:int pci_address:string vendor:string vendor_id:string product:string product_id:string iommu_group:int vpd:ResourcesPCIVPD claimed:bool host_use:string
ResourcesPCIVPD product_name:string entries:{}string
ResourcesSystem uuid:string vendor:string product:string family:string version:string sku:string serial:string type:string firmware:*ResourcesSystemFirmware chassis:*ResourcesSystemChassis motherboard:*ResourcesSystemMotherboard
ResourcesSystemFirmware vendor:string date:string version:string
ResourcesSystemChassis vendor:string type:string serial:string version:string
ResourcesSystemMotherboard vendor:string product:string serial:string version:string
ResourcesLoad Average1Min:float Average5Min:float Average10Min:float Processes:int
`

// shape is what a value is. Fields are of objects, `of` is of lists, dicts and what may be None.
type shape struct {
	name   string
	of     *shape
	fields []field
}

type field struct {
	name string
	of   *shape
}

var shapes = map[string]*shape{}

func init() {
	for _, line := range strings.Split(strings.TrimSpace(objects), "\n") {
		words := strings.Fields(line)
		of := typeOf(words[0])
		for _, word := range words[1:] {
			name, kind, _ := strings.Cut(word, ":")
			of.fields = append(of.fields, field{name, typeOf(kind)})
		}
	}
}

func typeOf(name string) *shape {
	if known := shapes[name]; known != nil {
		return known
	}
	made := &shape{name: name}
	shapes[name] = made
	for _, prefix := range []string{"[]", "{}", "*"} {
		if strings.HasPrefix(name, prefix) {
			made.name, made.of = prefix, typeOf(name[len(prefix):])
		}
	}
	return made
}

// value makes one of JSON. What is null or missing is empty, as in Incus.
func (s *shape) value(json []byte) starlark.Value {
	switch s.name {
	case "string":
		return starlark.String(textOf(json))
	case "int":
		return integerOf(json)
	case "float":
		n, _ := strconv.ParseFloat(string(json), 64)
		return starlark.Float(n)
	case "bool":
		return starlark.Bool(string(json) == "true")
	case "[]":
		return starlark.NewList(s.of.list(json))
	case "{}":
		return s.dict(json)
	case "*":
		if len(json) == 0 || json[0] != '{' {
			return starlark.None
		}
		return s.of.value(json)
	}
	return &object{of: s, json: json}
}

func (s *shape) list(json []byte) []starlark.Value {
	var all []starlark.Value
	for w := walkOver(json); w.next(); {
		all = append(all, s.value(w.value))
	}
	return all
}

func (s *shape) dict(json []byte) starlark.Value {
	values := map[string][]byte{}
	var keys []string
	for w := walkOver(json); w.next(); {
		keys = append(keys, textOf(w.key))
		values[keys[len(keys)-1]] = w.value
	}
	sort.Strings(keys)
	all := starlark.NewDict(len(keys))
	for _, key := range keys {
		_ = all.SetKey(starlark.String(key), s.of.value(values[key]))
	}
	return all
}

// object has attributes and nothing else. What was looked at is kept: lists and dicts can be changed.
type object struct {
	of   *shape
	json []byte
	seen []starlark.Value
}

func (o *object) Type() string          { return o.of.name }
func (o *object) Freeze()               {}
func (o *object) Truth() starlark.Bool  { return true }
func (o *object) Hash() (uint32, error) { return 0, errors.New("Unhashable type " + o.of.name) }

func (o *object) AttrNames() []string {
	names := make([]string, len(o.of.fields))
	for i, f := range o.of.fields {
		names[i] = f.name
	}
	return names
}

func (o *object) Attr(name string) (starlark.Value, error) {
	for i, f := range o.of.fields {
		if f.name != name {
			continue
		}
		if o.seen == nil {
			o.seen = make([]starlark.Value, len(o.of.fields))
		}
		if o.seen[i] == nil {
			o.seen[i] = f.of.value(fieldOf(o.json, name))
		}
		return o.seen[i], nil
	}
	return nil, fmt.Errorf("Invalid field %q", name)
}

// String is that of a dict.
func (o *object) String() string {
	all := starlark.NewDict(len(o.of.fields))
	for _, f := range o.of.fields {
		value, _ := o.Attr(f.name)
		_ = all.SetKey(starlark.String(f.name), value)
	}
	return all.String()
}
