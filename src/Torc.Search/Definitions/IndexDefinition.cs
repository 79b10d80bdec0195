using System.Diagnostics.CodeAnalysis;
using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Documents;
using Torc.Search.Words;

namespace Torc.Search.Definitions;

/// <summary>The keys that an index covers: hashes, JSON keys, or strings that hold JSON.</summary>
public enum DocumentKind
{
    Hash,
    Json,
    String,
}

/// <summary>
/// What FT.CREATE, FT.ALTER and FT.SYNUPDATE said of an index. Immutable. It is stored as the arguments that would create it,
/// so that one parser serves both, and whatever that parser once accepted it has to accept for ever.
/// <code>
/// u8 format (1) | u32 n | n blobs: the arguments of FT.CREATE, the name first | the synonyms
/// </code>
/// </summary>
public sealed class IndexDefinition
{
    public const int FieldsMax = 1024;
    public const int EncodedBytesMax = 256 * 1024;

    private const byte Format = 1;

    private readonly byte[][] _arguments;
    private readonly List<Field> _fields = [];
    private readonly List<byte[]> _prefixes = [];
    private readonly List<string> _options = [];
    private readonly Dictionary<string, Field> _byName = new(StringComparer.Ordinal);
    private readonly WordSet _namesRead;

    private IndexDefinition(byte[][] arguments, Synonyms synonyms)
    {
        (_arguments, Synonyms) = (arguments, synonyms);
        if (arguments.Sum(argument => 4L + argument.Length) + synonyms.Bytes > EncodedBytesMax)
            throw new SearchException(
                $"ERR The definition of an index, including its synonyms, is limited to {EncodedBytesMax} bytes");
        using var command = new CommandBuffer();
        command.Add("FT.CREATE"u8);
        foreach (byte[] argument in arguments)
            command.Add(argument);
        var reader = new ArgumentReader(command, 1);
        Name = reader.Text("the name of the index");
        ReadOptions(reader);
        do
            Add(FieldReader.Read(reader, _fields.Count, IsJson));
        while (!reader.AtEnd);
        foreach (Field field in _fields)
            _byName.TryAdd(field.Path.Text, field);
        if (_prefixes.Count == 0)
            _prefixes.Add([]);
        Filter = FilterText is null ? null : new IndexFilter(FilterText, this);
        FieldPath?[] paths = [.. _fields.Select(field => field.Path), LanguagePath, ScorePath, .. Filter?.Paths ?? []];
        _namesRead = new WordSet(paths.OfType<FieldPath>().Select(path => path.Name));
        if (paths.Append(PayloadPath).FirstOrDefault(static path => path is { NeedsLevel7: true }) is { } newer)
            Level7Option = $"the path '{newer.Text.ReplaceLineEndings(" ")}'";
    }

    public string Name { get; }

    public DocumentKind On { get; private set; }

    public bool IsJson => On != DocumentKind.Hash;

    public IReadOnlyList<byte[]> Prefixes => _prefixes;

    public IReadOnlyList<Field> Fields => _fields;

    /// <summary>The fields of a hash that matter to a part.</summary>
    public IReadOnlyList<byte[]> NamesRead => _namesRead.Words;

    public bool SkipsInitialScan { get; private set; }

    /// <summary>It leaves out keys that have its prefix and its kind, and values that fit.</summary>
    public bool IsChoosy => SkipsInitialScan || FilterText is not null;

    /// <summary>An option that nodes below cluster level 7 cannot parse, or null if the definition has none.</summary>
    public string? Level7Option { get; private set; }

    internal bool SplitsIdeographs => Language == Language.Chinese;

    internal IReadOnlyList<string> Options => _options;

    internal string? FilterText { get; private set; }

    internal IndexFilter? Filter { get; }

    internal Language Language { get; private set; }

    internal FieldPath? LanguagePath { get; private set; }

    internal double Score { get; private set; } = 1;

    internal FieldPath? ScorePath { get; private set; }

    internal FieldPath? PayloadPath { get; private set; }

    internal WordSet StopWords { get; private set; } = WordSet.EnglishStopWords;

    internal Synonyms Synonyms { get; }

    /// <summary>Reads a whole FT.CREATE.</summary>
    public static bool TryParse(CommandBuffer command, [NotNullWhen(true)] out IndexDefinition? definition, [NotNullWhen(false)] out string? error) =>
        SearchException.Try(
            () => new IndexDefinition(Rest(command, 1), Synonyms.None).CheckPaths(0), out definition, out error);

    /// <summary>Null when the bytes are no definition.</summary>
    public static IndexDefinition? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.ReadByte() != Format)
            return null;
        var arguments = new List<byte[]>();
        for (uint left = reader.ReadUInt32(); left > 0 && !reader.Failed; left--)
            arguments.Add(reader.ReadBlob().ToArray());
        var synonyms = Synonyms.Decode(ref reader);
        return reader.Complete && SearchException.Try(() => new IndexDefinition([.. arguments], synonyms), out IndexDefinition? decoded, out _) ? decoded : null;
    }

    public byte[] Encode()
    {
        using var to = new ByteWriter();
        to.WriteByte(Format);
        to.WriteUInt32((uint)_arguments.Length);
        foreach (byte[] argument in _arguments)
            to.WriteBlob(argument);
        Synonyms.Encode(to);
        return to.Written.ToArray();
    }

    /// <summary>The commands that make it: FT.CREATE, and an FT.SYNUPDATE for each group.</summary>
    public IEnumerable<byte[][]> Commands() =>
        Synonyms.Groups.Select(byte[][] (group) => ["FT.SYNUPDATE"u8.ToArray(), _arguments[0], group.Key, "SKIPINITIALSCAN"u8.ToArray(), .. group]).Prepend(["FT.CREATE"u8.ToArray(), .. _arguments]);

    /// <summary>Reads a whole FT.ALTER.</summary>
    public bool TryAlter(CommandBuffer command, [NotNullWhen(true)] out IndexDefinition? next, [NotNullWhen(false)] out string? error) =>
        SearchException.Try(() => Altered(command), out next, out error);

    /// <summary>Reads a whole FT.SYNUPDATE. Synonyms are looked up by queries, so they hold for old documents too.</summary>
    public bool TryUpdateSynonyms(CommandBuffer command, [NotNullWhen(true)] out IndexDefinition? next, [NotNullWhen(false)] out string? error) =>
        SearchException.Try(() => WithSynonyms(command), out next, out error);

    /// <summary>The reply of FT.SYNDUMP.</summary>
    public void WriteSynonyms(ByteWriter to, RespProtocol protocol) => Synonyms.WriteReply(to, protocol);

    public bool Covers(ReadOnlySpan<byte> key)
    {
        foreach (byte[] prefix in _prefixes)
        {
            if (key.StartsWith(prefix))
                return true;
        }
        return false;
    }

    /// <summary>Whether this field of a hash matters to a part.</summary>
    public bool Reads(ReadOnlySpan<byte> hashField) => _namesRead.Contains(hashField);

    /// <summary>The field of this name, or else of this path.</summary>
    public Field? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Whether it is <paramref name="earlier"/> with no other change than more fields or other synonyms.</summary>
    internal bool Extends(IndexDefinition earlier) =>
        _arguments.Length >= earlier._arguments.Length && earlier._arguments.Index().All(old => old.Item.AsSpan().SequenceEqual(_arguments[old.Index]));

    private static byte[][] Rest(CommandBuffer command, int first) =>
        command.HeldBytes > EncodedBytesMax
            ? throw new SearchException($"ERR The definition of an index is limited to {EncodedBytesMax} bytes")
            : [.. Enumerable.Range(first, Math.Max(0, command.Count - first)).Select(index => command[index].ToArray())];

    private IndexDefinition Altered(CommandBuffer command)
    {
        var reader = new ArgumentReader(command, 2);
        reader.Take("SKIPINITIALSCAN"); // replicas would differ in the rows that they have the new field of
        reader.Expect("SCHEMA");
        reader.Expect("ADD");
        byte[][] added = Rest(command, reader.At);
        int count = _fields.Count;
        do
            FieldReader.Read(reader, count++, IsJson);
        while (!reader.AtEnd);
        var next = new IndexDefinition([.. _arguments, .. added], Synonyms);
        bool keepsOldFields = next._fields.Count == count && next._fields[_fields.Count - 1] with { Path = _fields[^1].Path } == _fields[^1];
        return keepsOldFields
            ? next.CheckPaths(_fields.Count)
            : throw new SearchException(
                "ERR An added field cannot have the same name as an option of the preceding field");
    }

    /// <summary>Refuses a new field whose path cannot be evaluated. A stored definition must load regardless.</summary>
    private IndexDefinition CheckPaths(int firstNew) =>
        _fields.Skip(firstNew).FirstOrDefault(static added => added.Path.Refusal is not null) is { } refused
            ? throw new SearchException(refused.Path.Refusal!)
            : this;

    private IndexDefinition WithSynonyms(CommandBuffer command)
    {
        var reader = new ArgumentReader(command, 2);
        byte[] group = reader.Bytes("the name of a group").ToArray();
        reader.Take("SKIPINITIALSCAN");
        return reader.AtEnd ? throw reader.Expected("a term") : new IndexDefinition(_arguments, Synonyms.With(group, Rest(command, reader.At)));
    }

    private void ReadOptions(ArgumentReader reader)
    {
        string? language = null, score = null, payload = null;
        while (!reader.Take("SCHEMA"))
        {
            if (reader.Take("ON"))
                On = reader.Choice<DocumentKind>("the kind of key");
            else if (reader.Take("PREFIX"))
                _prefixes.AddRange(Enumerable.Range(0, reader.Count("prefixes")).Select(_ => reader.Bytes("a prefix").ToArray()));
            else if (reader.Take("FILTER"))
                FilterText = reader.Text("an expression");
            else if (reader.Take("LANGUAGE"))
                ReadLanguage(reader);
            else if (reader.Take("INDEXALL"))
                ReadIndexAll(reader);
            else if (reader.Take("LANGUAGE_FIELD"))
                language = reader.Text("a field");
            else if (reader.Take("SCORE"))
                Score = reader.Number("SCORE", 0, 1);
            else if (reader.Take("SCORE_FIELD"))
                score = reader.Text("a field");
            else if (reader.Take("PAYLOAD_FIELD"))
                payload = reader.Text("a field");
            else if (reader.Take("STOPWORDS"))
                StopWords = new WordSet(Enumerable.Range(0, reader.Count("stop words")).Select(_ => Letters.Lower(reader.Bytes("a word"))));
            else if (reader.Take("SKIPINITIALSCAN"))
                SkipsInitialScan = true;
            else
                ReadFlag(reader);
        }
        LanguagePath = language is null ? null : FieldPath.Parse(language, IsJson);
        ScorePath = score is null ? null : FieldPath.Parse(score, IsJson);
        PayloadPath = payload is null ? null : FieldPath.Parse(payload, IsJson);
    }

    private void ReadLanguage(ArgumentReader reader)
    {
        Language = LanguageNames.Read(reader);
        if (Language > Language.Turkish)
            Level7Option = $"LANGUAGE {Language.ToString().ToLowerInvariant()}";
    }

    /// <summary>In Redis, INDEXALL speeds up <c>*</c> with a list of all documents. Torc always has one.</summary>
    private void ReadIndexAll(ArgumentReader reader)
    {
        if (!reader.Take("ENABLE") && !reader.Take("DISABLE"))
            throw reader.Expected("ENABLE or DISABLE");
        Level7Option = "INDEXALL";
    }

    /// <summary>Options that save memory in Redis. They are shown, and take nothing away.</summary>
    private void ReadFlag(ArgumentReader reader)
    {
        if (Ascii.EqualsIgnoreCase(reader.Peek, "TEMPORARY"u8))
            throw new SearchException("ERR TEMPORARY indexes are not supported: let the keys expire, and drop the index with FT.DROPINDEX");
        string[] flags = ["NOOFFSETS", "NOHL", "NOFIELDS", "NOFREQS", "MAXTEXTFIELDS"];
        string flag = Array.Find(flags, reader.Take) ?? throw reader.Expected("an option of the index, or SCHEMA");
        if (!_options.Contains(flag))
            _options.Add(flag);
    }

    private void Add(Field field)
    {
        if (_fields.Count == FieldsMax)
            throw new SearchException($"ERR Schema is limited to {FieldsMax} fields");
        if (!_byName.TryAdd(field.Name, field))
            throw new SearchException($"ERR Duplicate field in schema - {field.Name}");
        _fields.Add(field);
        if (field.Vector is { Algorithm: VectorAlgorithm.SvsVamana } vector)
            Level7Option = vector.AlgorithmName;
    }
}
