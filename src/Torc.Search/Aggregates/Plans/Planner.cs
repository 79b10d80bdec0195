using System.Text;
using Torc.Search.Aggregates.Expressions;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Queries;

namespace Torc.Search.Aggregates.Plans;

/// <summary>
/// Turns the clauses of FT.AGGREGATE into a pipeline. It assigns a row slot to each name, splits the steps into stages
/// that each end in a grouping or a sort, and records which stages write and read each slot, so that unused values are
/// neither loaded nor kept.
/// The order of rows does not depend on the shards that they come from: by default, documents are ordered by write
/// timestamp and key, and groups by their properties.
/// </summary>
internal sealed class Planner : IExpressionScope
{
    /// <summary>
    /// The number of rows that RediSearch returns for a <c>SORTBY</c> without <c>MAX</c> or <c>LIMIT</c>.
    /// </summary>
    public const int SortedRowsDefault = 10;

    public const string ScoreName = "__score";

    private readonly IndexDefinition _definition;
    private readonly QueryOptions _options;
    private readonly List<SlotUse> _slots = [];
    private readonly List<Source> _sources = [];
    private readonly List<PipelineStage> _stages = [];
    private readonly List<RowStep> _steps = [];
    private readonly int _keySlot;

    /// <summary>
    /// The columns at the current step, in reply order. Slot has the value for computations, and Shown is the slot for
    /// the reply.
    /// </summary>
    private OrderedDictionary<string, (int Slot, int Shown)> _columns = [];

    private SortKey[] _order;
    private int[] _scoreSlots = [];
    private int _loadAllSlot = -1, _eagerSortKeyCount;
    private bool _isGrouped, _isSorted;
    private string? _unloadedField;

    private Planner(IndexDefinition definition, QueryOptions options)
    {
        _definition = definition;
        _options = options;
        _keySlot = AddSource(SourceKind.Key);
        _order = [new(AddSource(SourceKind.TimestampHigh)), new(AddSource(SourceKind.TimestampLow)), new(_keySlot)];
    }

    public bool AllowsMissing => false;

    /// <exception cref="SearchException">
    /// A clause is invalid, for example because it refers to an unknown property.
    /// </exception>
    public static Pipeline Plan(IndexDefinition definition, Query query, Clauses clauses)
    {
        var planner = new Planner(definition, clauses.Options);
        planner.Begin(query, clauses.AddsScores);
        foreach (Clause clause in clauses.Steps)
            planner.Add(clause);
        return planner.End();
    }

    /// <summary>
    /// Plans the steps of FT.HYBRID. The first stage is empty, because no step can run until the rankings of all shards
    /// have been fused. By default, the rows are ordered by their combined score.
    /// </summary>
    public static Pipeline PlanHybrid(IndexDefinition definition, QueryOptions options, IEnumerable<Clause> steps)
    {
        var planner = new Planner(definition, options);
        planner._scoreSlots = [.. Enum.GetValues<HybridScore>().Select(_ => planner.NewSlot(0))];
        planner._order = [new(planner._scoreSlots[(int)HybridScore.Combined], IsDescending: true), .. planner._order];
        planner.EndStage(null);
        foreach (Clause clause in steps)
            planner.Add(clause);
        return planner.End();
    }

    public static string StripAtSign(string name) => name.StartsWith('@') ? name[1..] : name;

    public byte[]? Parameter(string name) => _options.Parameters.GetValueOrDefault(name);

    /// <summary>
    /// Resolves a name in an expression, and notes if it lacks a LOAD. Redis loads fields implicitly for GROUPBY and
    /// SORTBY, but not for an expression.
    /// </summary>
    int IExpressionScope.SlotOf(string name)
    {
        bool isLoaded = _columns.ContainsKey(name) || (_loadAllSlot >= 0 && !_definition.IsJson);
        if (!isLoaded && _definition.Find(name) is { IsSortable: false })
            _unloadedField ??= name;
        return SlotOf(name);
    }

    /// <summary>
    /// Returns a property's slot, or -1 if it is unknown. A schema field is loaded on first use, and so is any hash
    /// field after <c>LOAD *</c>.
    /// </summary>
    private int SlotOf(string name)
    {
        if (!_isGrouped && IsCombinedScore(name) && !_columns.ContainsKey(name))
            LoadColumn(name, name);
        if (!_columns.ContainsKey(name))
        {
            if (_isGrouped || (_definition.Find(name) is null && name != "__key" && (_loadAllSlot < 0 || _definition.IsJson)))
                return -1;
            bool isLower = !_definition.IsJson && _definition.Find(name)
                is { Type: FieldType.Text or FieldType.Tag, IsSortable: true, SortsCaseSensitively: false, IsCaseSensitive: false };
            BindColumn(name, isLower ? AddSource(SourceKind.LowerText, _definition.Find(name)) : Load(name));
        }
        return MarkRead(_columns[name].Slot);
    }

    private void Begin(Query query, bool addsScores)
    {
        for (int index = 0; index < query.DistanceNames.Count; index++)
            BindColumn(query.DistanceNames[index], AddSource(SourceKind.Distance, distance: index));
        if (addsScores)
            BindColumn(ScoreName, AddSource(SourceKind.Score));
        if (query.NearestCount is { } count)
            AddSortStage([new SortKey(MarkRead(AddSource(SourceKind.Distance)))], 0, count);
        // Force another sort stage, so that a KNN query's total counts the overall nearest documents, and not those of
        // every shard.
        _isSorted = false;
    }

    private void Add(Clause clause)
    {
        switch (clause)
        {
            case LoadClause when _isGrouped:
                throw new SearchException("ERR LOAD cannot be applied after projectors or reducers: put it before GROUPBY");
            case LoadClause { Fields: null }:
                _loadAllSlot = AddSource(SourceKind.AllFields);
                break;
            case LoadClause load:
                foreach ((string path, string name) in load.Fields.Where(field => !_columns.ContainsKey(field.Name)))
                    LoadColumn(path, name);
                break;
            case ScoreClause score:
                BindColumn(score.Name, _scoreSlots[(int)score.Score]);
                break;
            case ApplyClause apply:
                Expression expression = ExpressionParser.Parse(apply.Expression, this, out int nodes);
                _steps.Add(new RowStep(expression, apply.Name is null ? -1 : BindColumn(apply.Name, NewSlot(_stages.Count)), nodes));
                break;
            case GroupClause group:
                Group(group);
                break;
            case SortLimitClause sortLimit:
                SortKey[] keys = [.. (sortLimit.Keys ?? []).Select(key => new SortKey(RequireSlot(key.Name), key.IsDescending))];
                AddSortStage(keys, sortLimit.Offset, sortLimit.Count ?? (keys.Length > 0 ? SortedRowsDefault : long.MaxValue));
                break;
        }
    }

    private Pipeline End()
    {
        if (!_isSorted)
            AddSortStage([], 0, long.MaxValue);
        int[] outputs = [.. _columns.Values.Select(column => MarkRead(column.Shown)), .. _loadAllSlot < 0 ? [] : new[] { MarkRead(_loadAllSlot) }];
        EndStage(null);
        return new Pipeline(
            _slots.Count,
            [.. _sources.Where(source => _slots[source.Slot].IsReadInFirstStage)],
            [.. _sources.Where(source => _slots[source.Slot] is { IsReadInFirstStage: false, LastReadInStage: >= 0 })],
            _eagerSortKeyCount,
            [.. _stages],
            [.. _columns.Keys.Select(Encoding.UTF8.GetBytes)],
            outputs)
        {
            UnloadedField = _unloadedField,
            ScoreSlots = _scoreSlots,
        };
    }

    private void Group(GroupClause group)
    {
        int[] inputs = [.. group.Properties.Select(RequireSlot)];
        ReducerFactory[] reducers = [.. group.Reducers.Select(reduce => ReducerTable.Parse(reduce, RequireSlot, UseSortKeys))];
        int first = _slots.Count;
        _columns = [];
        foreach (string name in group.Properties.Concat(group.Reducers.Select(reduce => reduce.Name)))
        {
            if (_columns.ContainsKey(name))
                throw new SearchException($"ERR Property `{name}` specified more than once: give it another name with AS");
            BindColumn(name, NewSlot(_stages.Count + 1));
        }
        EndStage((budget, random) => new Groups(inputs, first, [.. reducers.Select(make => make(budget, random))], budget));
        _order = [.. Enumerable.Range(first, inputs.Length).Select(slot => new SortKey(slot))];
        (_isGrouped, _isSorted, _loadAllSlot) = (true, false, -1);
    }

    /// <summary>
    /// Returns the current sort keys and marks them as read. It omits the document's key, which would cost a copy for
    /// each document although timestamps seldom tie.
    /// </summary>
    private SortKey[] UseSortKeys() => [.. _order.Where(key => key.Slot != _keySlot).Select(key => key with { Slot = MarkRead(key.Slot) })];

    private void AddSortStage(SortKey[] keys, long offset, long count)
    {
        int stage = _stages.Count, eagerKeyCount = keys.Length + UseSortKeys().Length;
        if (stage == 0)
            _eagerSortKeyCount = eagerKeyCount;
        _slots[_keySlot].LastReadInStage = _isGrouped ? _slots[_keySlot].LastReadInStage : stage;
        var order = new RowOrder(_order = [.. keys, .. _order]);
        List<SlotUse> slots = _slots;

        // The slots to keep are computed when the store is created, because the later steps have not been planned yet.
        EndStage((budget, _) => new TopRows(order, KeptSlots(order, slots, stage), offset, count, budget));
        _isSorted = true;
    }

    private static int[] KeptSlots(RowOrder order, List<SlotUse> slots, int stage) =>
        [
            .. order.Slots,
            .. Enumerable.Range(0, slots.Count)
                .Where(slot => slots[slot].WrittenInStage <= stage && slots[slot].LastReadInStage > stage).Except(order.Slots)
        ];

    private void EndStage(RowStoreFactory? store)
    {
        _stages.Add(new PipelineStage([.. _steps], store));
        _steps.Clear();
    }

    private bool IsCombinedScore(string name) => _scoreSlots.Length > 0 && name == ScoreName;

    private void LoadColumn(string path, string name)
    {
        if (IsCombinedScore(path))
            BindColumn(name, _scoreSlots[(int)HybridScore.Combined]);
        else if (_definition.IsJson && path != "__key")
            _columns[name] = (Load(path), AddSource(SourceKind.FormattedPath, path: PathOf(path)));
        else
            BindColumn(name, Load(path));
    }

    private int Load(string name) => _definition.Find(name) switch
    {
        null when name == "__key" => AddSource(SourceKind.Key),
        { IsStoredInIndex: true } field => AddSource(field.Type == FieldType.Numeric ? SourceKind.Number : SourceKind.Text, field),
        _ => AddSource(SourceKind.Path, path: PathOf(name)),
    };

    private FieldPath PathOf(string name) => _definition.Find(name)?.Path ?? FieldPath.Parse(name, _definition.IsJson);

    private int RequireSlot(string name) => SlotOf(name) is >= 0 and int slot
        ? slot
        : throw new SearchException($"ERR Property `{name}` not loaded nor in schema: "
            + $"{(_isGrouped ? "after GROUPBY there are only its properties and reducers" : "LOAD it first")}");

    private int MarkRead(int slot)
    {
        _slots[slot].LastReadInStage = _stages.Count;
        _slots[slot].IsReadInFirstStage |= _stages.Count == 0;
        return slot;
    }

    private int BindColumn(string name, int slot)
    {
        _columns[name] = (slot, slot);
        return slot;
    }

    private int AddSource(SourceKind kind, Field? field = null, FieldPath? path = null, int distance = 0)
    {
        _sources.Add(new Source(NewSlot(0), kind, field, path, distance));
        return _sources[^1].Slot;
    }

    private int NewSlot(int written)
    {
        if (_slots.Count == AggregateLimits.ColumnsMax)
            throw new SearchException($"ERR the pipeline has too many properties: the limit is {AggregateLimits.ColumnsMax}");
        _slots.Add(new SlotUse(written));
        return _slots.Count - 1;
    }

    /// <summary>
    /// The index of the stage that writes a slot, the index of the last stage that reads it, and whether the first
    /// stage reads it.
    /// </summary>
    private sealed class SlotUse(int written)
    {
        public int WrittenInStage => written;

        public int LastReadInStage { get; set; } = -1;

        public bool IsReadInFirstStage { get; set; }
    }
}
