# Writes IN/files.cpp: each of FILES as it is and as gzip packs it.
set(rows "")
set(arrays "")
separate_arguments(FILES)
foreach(name IN LISTS FILES)
  string(MAKE_C_IDENTIFIER ${name} id)
  execute_process(COMMAND gzip -9nkf ${IN}/${name} COMMAND_ERROR_IS_FATAL ANY)
  foreach(kind "" .gz)
    file(READ ${IN}/${name}${kind} bytes HEX)
    string(REGEX REPLACE "(..)" "0x\\1," bytes "${bytes}")
    string(REPLACE "." "_" of "${id}${kind}")
    string(APPEND arrays "const unsigned char ${of}[] = {${bytes}};\n")
  endforeach()
  string(APPEND rows "    {\"${name}\", text_of(${id}), text_of(${id}_gz)},\n")
endforeach()
file(WRITE ${IN}/files.cpp "#include \"http/page/page_files.hpp\"

namespace muster::http {

namespace {

${arrays}
template <std::size_t N>
std::string_view text_of(const unsigned char (&bytes)[N]) {
  return {reinterpret_cast<const char*>(bytes), N};
}

}  // namespace

const std::vector<page_file>& page_files() {
  static const std::vector<page_file> all{
${rows}  };
  return all;
}

}  // namespace muster::http
")
