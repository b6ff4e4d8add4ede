"""Usage: generate_builtin_imports.py PROTOC OUTPUT.c

Compiles builtin_imports.txt and Protobuf's well-known types into the descriptor set protobuf_builtin_imports."""
import pathlib
import re
import subprocess
import sys
import tempfile

WELL_KNOWN = 'any api descriptor duration empty field_mask source_context struct timestamp type wrappers'.split()

protoc, output = sys.argv[1:]
sections = re.split(r'^file (\S+)$', pathlib.Path(__file__).with_name('builtin_imports.txt').read_text(), flags=re.M)
with tempfile.TemporaryDirectory() as work:
    for name, text in zip(sections[1::2], sections[2::2]):
        path = pathlib.Path(work, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text('syntax = "proto3"; package %s;%s' % ('.'.join(name.split('/')[:-1]), text))
    subprocess.run([protoc, '--proto_path=.', '--include_imports', '--descriptor_set_out=set', *sections[1::2],
                    *('google/protobuf/%s.proto' % name for name in WELL_KNOWN)], cwd=work, check=True)
    data = pathlib.Path(work, 'set').read_bytes()
pathlib.Path(output).write_text(
    '#include "console/features/records/protobuf/protobuf_pool.h"\n\nstatic const uint8_t data[] = {\n%s};\n'
    'const struct wire_bytes protobuf_builtin_imports = {data, sizeof data};\n'
    % ''.join('%s,\n' % ','.join(map(str, data[at:at + 32])) for at in range(0, len(data), 32)))
