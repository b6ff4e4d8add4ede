"""Reads schema/*.msg. Standard library only.

Each file defines one API or one record type in every version, and generate.py turns it into a header such as
messages/fetch.h in the build directory. A comment begins with #.

    request fetch_request versions 4-18 flexible 12- key 1
      replica_id int32 0-14 default -1
      topics []topic 0-
        topic string 0-12 ignorable

A RANGE of versions is `3` (only 3), `3-5`, `3-` (3 and later) or `none`.

A message starts in the first column: KIND NAME versions RANGE [flexible RANGE] [key N] [kafka Name].

- KIND is `request`, `response`, `metadata` (a record of the metadata log), `coordinator-key`, `coordinator-value`,
  `remote-metadata` (a record of __remote_log_metadata), or `data` for anything else.
- `versions` are those that the file describes. Of an API, the programs use only those in api_versions.txt.
- `flexible` are the versions with the flexible encoding (KIP-482), and `key` is the API key or the record's type.

A field is indented by two spaces for each level: NAME TYPE RANGE [OPTIONS]. TYPE is bool, int8, int16, uint16, int32,
uint32, int64, float64, string, bytes, records, uuid or the name of a struct, and []TYPE is an array. A struct's
fields are listed below the first field of that type, or below a line `struct NAME` at the first level. Struct names
are short and singular: `topic` above becomes struct fetch_request_topic. The options are:

- `null RANGE`: the field may be null. A nullable struct is a pointer in C. Its marker byte for null is -1, or 0 in a
  tagged field.
- `tag N RANGE`: it is a tagged field.
- `default VALUE`: the value of an absent field, which may be `null`. Otherwise that is 0, false or empty.
- `ignorable`: it is omitted in versions that lack it. Otherwise a value other than the default fails to encode.
- `enum 0-N`: the known values of an int8 in a response. Any other value is decoded as 0, which means "unknown".
  Requests and stored records keep their values, and their readers check them.
- `flexible none`: its length has the non-compact encoding even in flexible versions.
- `kafka Name`: Kafka's name for it, if that is not NAME in CamelCase.

Tags from 10000 and API keys from 20000 belong to Barnabas. Apache Kafka skips a tag that it does not know, and
ApiVersions lists a private API only if the client's software name is `barnabas`. A comment marks a retired tag, whose
number is never used again in that struct.
"""

PRIMITIVES = ('bool', 'int8', 'int16', 'uint16', 'int32', 'uint32', 'int64', 'float64', 'string',
              'bytes', 'records', 'uuid')
KINDS = ('request', 'response', 'metadata', 'data', 'coordinator-key', 'coordinator-value', 'remote-metadata')
LAST = 32767  # the upper bound of an open-ended version range
NONE = (1, 0)
FIRST_PRIVATE_TAG = 10000
FIRST_PRIVATE_KEY = 20000


class SchemaError(Exception):
    pass


def versions(text):
    """Parses 'none', '3', '3-' or '3-5' into an inclusive (first, last) pair."""
    if text == 'none':
        return NONE
    low, dash, high = text.partition('-')
    try:
        return (int(low), int(high) if high else LAST if dash else int(low))
    except ValueError:
        raise SchemaError("'%s' is not a version range: write none, 3, 3- or 3-5" % text) from None


def pascal(name):
    return ''.join(word[:1].upper() + word[1:] for word in name.split('_'))


class Tokens:
    """The tokens of a line, consumed from left to right."""

    def __init__(self, tokens):
        self.left = list(tokens)

    def take(self, what):
        if not self.left:
            raise SchemaError('%s is missing' % what)
        return self.left.pop(0)


class Field:
    def __init__(self, tokens):
        tokens = Tokens(tokens)
        self.name = tokens.take('a field name')
        kind = tokens.take('the type of %s' % self.name)
        self.array = kind.startswith('[]')
        self.type = kind[2:] if self.array else kind
        self.range = versions(tokens.take('the versions of %s' % self.name))
        self.null, self.tag, self.tag_range = NONE, -1, NONE
        self.default, self.ignorable, self.flexible = None, False, None
        self.enum_count = 0
        self.kafka = pascal(self.name)
        while tokens.left:
            word = tokens.take('')
            if word == 'null':
                self.null = versions(tokens.take('the range of null'))
            elif word == 'tag':
                self.tag = int(tokens.take('the tag'))
                self.tag_range = versions(tokens.take('the range of the tag'))
            elif word == 'default':
                self.default = tokens.take('the default')
            elif word == 'enum':
                first, last = versions(tokens.take('the values of the enum'))
                if self.type != 'int8' or first != 0 or last > 127:
                    raise SchemaError('%s: an enum must be an int8 with values such as 0-7' % self.name)
                self.enum_count = last + 1
            elif word == 'ignorable':
                self.ignorable = True
            elif word == 'kafka':
                self.kafka = tokens.take("Kafka's name")
            elif word == 'flexible':
                self.flexible = versions(tokens.take('the range of flexible'))
            else:
                raise SchemaError("%s: unknown keyword '%s'" % (self.name, word))

    def is_struct(self):
        return self.type not in PRIMITIVES

    def is_pointer(self):
        return self.is_struct() and not self.array and self.null != NONE


class Message:
    def __init__(self, tokens):
        tokens = Tokens(tokens)
        self.kind = tokens.take('the kind')
        if self.kind not in KINDS:
            raise SchemaError("unknown message kind '%s': expected one of %s" % (
                self.kind, ', '.join(KINDS)))
        self.name = tokens.take('the name')
        self.key, self.flexible, self.range = -1, NONE, None
        self.kafka = pascal(self.name)
        self.structs = {}  # maps the name of each nested struct to its list of fields
        self.fields = []
        while tokens.left:
            word = tokens.take('')
            if word == 'versions':
                self.range = versions(tokens.take('the versions'))
            elif word == 'flexible':
                self.flexible = versions(tokens.take('the flexible versions'))
            elif word == 'key':
                self.key = int(tokens.take('the key'))
            elif word == 'kafka':
                self.kafka = tokens.take("Kafka's name")
            else:
                raise SchemaError("unknown keyword '%s'" % word)
        if self.range is None:
            raise SchemaError('%s has no versions' % self.name)

    def struct_order(self):
        """Returns the names of the nested structs in dependency order."""
        done = []

        def visit(name, above):
            if name in above:
                raise SchemaError('%s: %s contains itself' % (self.name, name))
            if name not in done:
                for field in self.structs[name]:
                    if field.is_struct():
                        visit(field.type, above + [name])
                done.append(name)
        for name in self.structs:
            visit(name, [])
        return done

    def check(self):
        for name, fields in [('', self.fields)] + list(self.structs.items()):
            names = [f.name for f in fields]
            tags = [f.tag for f in fields if f.tag >= 0]
            for what, seen in (('field', names), ('tag', tags)):
                for item in seen:
                    if seen.count(item) > 1:
                        raise SchemaError('%s %s: %s %s is defined twice' % (self.name, name, what, item))
            if self.kind != 'response' and any(f.enum_count for f in fields):
                raise SchemaError('%s: only a response can have an enum' % self.name)
            if name and not fields:
                raise SchemaError('%s: type %s is not defined' % (self.name, name))
        self.struct_order()


class Reader:
    """Parses one file. Indentation, two spaces per level, determines the struct that a field belongs to."""

    def __init__(self):
        self.messages = []
        self.open = []  # stack of (indent depth, field list) for the enclosing structs

    def field(self, depth, tokens):
        message = self.messages[-1]
        while self.open[-1][0] >= depth:
            self.open.pop()
        if self.open[-1][0] != depth - 1:
            raise SchemaError('indented deeper than the line above allows')
        fields = self.open[-1][1]
        if tokens[0] == 'struct':
            if depth != 1 or len(tokens) != 2:
                raise SchemaError('expected "struct NAME" at the first indentation level')
            self.declare(message, tokens[1], depth)
            return
        field = Field(tokens)
        fields.append(field)
        if field.is_struct():
            if field.type in message.structs:
                self.open.append((depth, None))  # a reference to an existing struct cannot add fields
            else:
                self.declare(message, field.type, depth)

    def declare(self, message, name, depth):
        if name in message.structs or name in PRIMITIVES:
            raise SchemaError('%s is already a type' % name)
        message.structs[name] = []
        self.open.append((depth, message.structs[name]))

    def line(self, line):
        indent = len(line) - len(line.lstrip(' '))
        if indent % 2 or '\t' in line:
            raise SchemaError('indent by two spaces per level')
        if indent == 0:
            self.messages.append(Message(line.split()))
            self.open = [(0, self.messages[-1].fields)]
        elif not self.messages:
            raise SchemaError('a field before any message')
        elif self.open[-1][1] is None and indent // 2 > self.open[-1][0]:
            raise SchemaError('the fields of this struct are already defined above')
        else:
            self.field(indent // 2, line.split())


def parse(path):
    reader = Reader()
    with open(path, encoding='utf-8') as file:
        for number, raw in enumerate(file, 1):
            line = raw.split('#', 1)[0].rstrip()
            if line:
                try:
                    reader.line(line)
                except (SchemaError, ValueError) as problem:
                    raise SchemaError('%s:%d: %s' % (path, number, problem)) from None
    for message in reader.messages:
        message.check()
    return reader.messages


def implemented_versions(path, messages):
    """Reads api_versions.txt, and returns {message name: (first, last)} for every request and response among `messages`."""
    described = {m.name: m.range for m in messages if m.kind in ('request', 'response')}
    found = {}
    with open(path, encoding='utf-8') as file:
        rows = [line.split('#', 1)[0].split() for line in file]
    for api, *rest in filter(None, rows):
        first, last = versions(' '.join(rest))
        for name in api + '_request', api + '_response':
            low, high = described.get(name, NONE)
            if name in found:
                raise SchemaError('%s: %s has two rows' % (path, api))
            if not low <= first <= last <= high:
                raise SchemaError('%s: no schema describes versions %s of %s' % (path, rest[0], name))
            found[name] = (first, last)
    if missing := sorted(described.keys() - found.keys()):
        raise SchemaError('%s: add a row for the API of %s' % (path, missing[0]))
    return found
