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
/// The immutable definition of an index, from FT.CREATE, FT.ALTER and FT.SYNUPDATE. It is stored as the arguments that
/// would create it, so the same parser reads commands and stored definitions. That parser must therefore keep accepting
/// everything that any release has accepted.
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
            throw TooLong();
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
        JsonPartsRead = [.. paths.OfType<FieldPath>().SelectMany(static path => path.PartsRead)];
        if (paths.Append(PayloadPath).FirstOrDefault(static path => path is { NeedsClusterLevel7: true }) is { } newer)
            OptionNeedingClusterLevel7 = $"the path '{newer.Text.ReplaceLineEndings(" ")}'";
    }

    public string Name { get; }

    public DocumentKind KeyType { get; private set; }

    public bool IsJson => KeyType != DocumentKind.Hash;

    public IReadOnlyList<byte[]> Prefixes => _prefixes;

    public IReadOnlyList<Field> Fields => _fields;

    /// <summary>The names of the hash fields that indexing reads.</summary>
    public IReadOnlyList<byte[]> HashFieldsRead => _namesRead.Words;

    /// <summary>The parts of a JSON document that indexing reads (<see cref="FieldPath.PartsRead"/>).</summary>
    public IReadOnlyList<byte[][]> JsonPartsRead { get; }

    public bool SkipsInitialScan { get; private set; }

    /// <summary>
    /// Whether the index may omit valid documents that match its prefix and type, because of SKIPINITIALSCAN or FILTER.
    /// </summary>
    public bool MayOmitDocuments => SkipsInitialScan || FilterText is not null;

    /// <summary>
    /// An option that older nodes (below cluster feature level 7) cannot parse, or null if the definition has none.
    /// </summary>
    public string? OptionNeedingClusterLevel7 { get; private set; }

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

    /// <summary>Parses an FT.CREATE command.</summary>
    public static bool TryParse(
        CommandBuffer command, [NotNullWhen(true)] out IndexDefinition? definition,
        [NotNullWhen(false)] out SearchException? error) =>
        SearchException.TryCatch(
            () => new IndexDefinition(Rest(command, 1), Synonyms.None).CheckPaths(0), out definition, out error);

    /// <summary>Decodes a stored definition. Returns null if the bytes are invalid.</summary>
    public static IndexDefinition? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (reader.ReadByte() != Format)
            return null;
        var arguments = new List<byte[]>();
        for (uint left = reader.ReadUInt32(); left > 0 && !reader.Failed; left--)
            arguments.Add(reader.ReadBlob().ToArray());
        var synonyms = Synonyms.Decode(ref reader);
        return reader.IsFullyRead
            && SearchException.Try(() => new IndexDefinition([.. arguments], synonyms), out IndexDefinition
            ? decoded, out _) ? decoded
            : null;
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

    /// <summary>
    /// Returns the commands that recreate the index: FT.CREATE, and an FT.SYNUPDATE for each synonym group.
    /// </summary>
    public IEnumerable<byte[][]> Commands() =>
        Synonyms.Groups
            .Select(byte[][] (group) => ["FT.SYNUPDATE"u8.ToArray(), _arguments[0], group.Key, "SKIPINITIALSCAN"u8.ToArray(), .. group])
            .Prepend(["FT.CREATE"u8.ToArray(), .. _arguments]);

    /// <summary>Parses an FT.ALTER command, and creates the altered definition.</summary>
    public bool TryAlter(
        CommandBuffer command, [NotNullWhen(true)] out IndexDefinition? next,
        [NotNullWhen(false)] out SearchException? error) =>
        SearchException.TryCatch(() => Altered(command), out next, out error);

    /// <summary>
    /// Parses an FT.SYNUPDATE command, and creates the updated definition. Synonyms are expanded at query time, so they
    /// also apply to existing documents.
    /// </summary>
    public bool TryUpdateSynonyms(
        CommandBuffer command, [NotNullWhen(true)] out IndexDefinition? next,
        [NotNullWhen(false)] out SearchException? error) =>
        SearchException.TryCatch(() => WithSynonyms(command), out next, out error);

    /// <summary>Writes the reply of FT.SYNDUMP.</summary>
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

    /// <summary>Whether indexing reads the given hash field.</summary>
    public bool ReadsHashField(ReadOnlySpan<byte> hashField) => _namesRead.Contains(hashField);

    /// <summary>Finds a field by its name or, failing that, by its path.</summary>
    public Field? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>
    /// Whether this definition differs from <paramref name="earlier"/> only in added fields or in its synonyms.
    /// </summary>
    internal bool Extends(IndexDefinition earlier) =>
        _arguments.Length >= earlier._arguments.Length && earlier._arguments.Index().All(old => old.Item.AsSpan().SequenceEqual(_arguments[old.Index]));

    private static SearchException TooLong() =>
        new($"ERR The definition of an index, including its synonyms, is limited to {EncodedBytesMax} bytes")
        {
            IsLimit = true,
        };

    private static byte[][] Rest(CommandBuffer command, int first) =>
        command.BytesWithOverhead > EncodedBytesMax
            ? throw TooLong()
            : [.. Enumerable.Range(first, Math.Max(0, command.Count - first)).Select(index => command[index].ToArray())];

    private IndexDefinition Altered(CommandBuffer command)
    {
        var reader = new ArgumentReader(command, 2);
        // This option is ignored, or replicas would disagree on which documents have the new field indexed.
        reader.Take("SKIPINITIALSCAN");
        reader.Expect("SCHEMA");
        reader.Expect("ADD");
        byte[][] added = Rest(command, reader.Position);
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
        _fields.Skip(firstNew).FirstOrDefault(static added => added.Path.FilterError is not null) is { } refused
            ? throw new SearchException(refused.Path.FilterError!)
            : this;

    private IndexDefinition WithSynonyms(CommandBuffer command)
    {
        var reader = new ArgumentReader(command, 2);
        byte[] group = reader.Bytes("the name of a group").ToArray();
        reader.Take("SKIPINITIALSCAN");
        return reader.AtEnd ? throw reader.Expected("a term") : new IndexDefinition(_arguments, Synonyms.With(group, Rest(command, reader.Position)));
    }

    private void ReadOptions(ArgumentReader reader)
    {
        string? language = null, score = null, payload = null;
        while (!reader.Take("SCHEMA"))
        {
            if (reader.Take("ON"))
                KeyType = reader.ReadEnum<DocumentKind>("the kind of key");
            else if (reader.Take("PREFIX"))
                _prefixes.AddRange(Enumerable.Range(0, reader.ReadCount("prefixes")).Select(_ => reader.Bytes("a prefix").ToArray()));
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
                StopWords = new WordSet(Enumerable.Range(0, reader.ReadCount("stop words")).Select(_ => Letters.Lower(reader.Bytes("a word"))));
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
        // Older nodes know only the languages up to Turkish in the enum.
        if (Language > Language.Turkish)
            OptionNeedingClusterLevel7 = $"LANGUAGE {Language.ToString().ToLowerInvariant()}";
    }

    /// <summary>In Redis, INDEXALL speeds up <c>*</c> with a list of all documents. Torc always has one.</summary>
    private void ReadIndexAll(ArgumentReader reader)
    {
        if (!reader.Take("ENABLE") && !reader.Take("DISABLE"))
            throw reader.Expected("ENABLE or DISABLE");
        OptionNeedingClusterLevel7 = "INDEXALL";
    }

    /// <summary>
    /// Reads an option that saves memory in Redis by disabling a feature. Torc reports these options, but disables
    /// nothing.
    /// </summary>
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
            OptionNeedingClusterLevel7 = vector.AlgorithmName;
    }
}
