module(base LINKS $<${HAVE_BACKTRACE}:${BACKTRACE_LIBRARY}> PkgConfig::ISAL PkgConfig::SODIUM ${INIH_LIBRARY})
# The release is not a global definition, so that a new version number does not recompile every file.
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS BARNABAS_RELEASE="${PROJECT_VERSION}")
