using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sorting;

/// <summary>SORT: orders a collection by its own elements, or by the values of other keys.</summary>
internal static class SortCommand
{
    private const string Syntax = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]";

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("sort", "1.0.0", Syntax + " [STORE destination]", mayStore: true,
            "Orders the contents of a list, set or sorted set, and returns the result or stores it as a list.")
            with { EventsOfPlan = EventsOf },
        Make("sort_ro", "7.0.0", Syntax, mayStore: false, "Like SORT, but read-only."),
        SortSourceCommand.Spec,
        SortWindowCommand.Spec,
    ];

    private static CommandSpec Make(string name, string since, string syntax, bool mayStore, string summary) => new()
    {
        Name = name,
        Arity = -2,
        Kind = CommandKind.Plan,
        MakePlan = () => new Plan(mayStore),
        LongCommand = LongSort.Run,
        IsTransaction = mayStore
            ? static arguments => SortOptions.TryParse(arguments, mayStore: true, out SortOptions options).IsEmpty
            && options.StoreAt > 0
            : null,
        ReadsUndeclaredKeys = arguments => SortOptions.TryParse(arguments, mayStore, out SortOptions options).IsEmpty
            && options.ReadsKeys,
        Check = (request, reply) => Check(request, mayStore, reply),
        Flags = CommandFlags.MovableKeys | (mayStore ? CommandFlags.Write | CommandFlags.DenyOutOfMemory : CommandFlags.ReadOnly),
        Keys = mayStore ? KeyPositions.One with { FindKeyInOptions = FindDestination } : KeyPositions.One,
        // Redis's key spec flags. A leading ? marks keys whose positions depend on the options.
        KeySpecFlags = mayStore ? ["RO access", "? RO access", "? OW update"] : ["RO access", "? RO access"],
        Categories = [mayStore ? "write" : "read", "set", "sortedset", "list", "slow", "dangerous"],
        MinClusterLevel = ClusterLevel.Collections,
        Since = since,
        Syntax = syntax,
        Complexity = "O(N+M*log(M)) for N elements, of which M are returned",
        Summary = summary,
    };

    private static int FindDestination(CommandBuffer arguments, int from)
    {
        SortOptions.TryParse(arguments, mayStore: true, out SortOptions options, from);
        return options.StoreAt;
    }

    private static bool Check(Request request, bool mayStore, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = SortOptions.TryParse(request.Arguments, mayStore, out SortOptions options);
        if (error.IsEmpty && (options.By is not null || options.Get.Count > 0)
            && request.Session?.Login.User.MayReadAllKeysWith(request) == false)
            error = options.By is not null
                ? "ERR BY option of SORT denied due to insufficient ACL permissions."u8
                : "ERR GET option of SORT denied due to insufficient ACL permissions."u8;
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    private enum Step
    {
        ReadKey,
        ReadWeights,
        ReadGetValues,
        Store,
    }

    /// <param name="mayStore">Whether the command accepts STORE.</param>
    private sealed class Plan(bool mayStore) : PartsPlan
    {
        private readonly List<byte[]> _elements = [];
        private SortOptions _options = null!;
        private List<SortKeyPattern> _keyPatterns = []; // the GET patterns that need a read
        private Step _step;
        private byte[]?[] _found = []; // first the BY weights, and later the GET values
        private RowKind _kind;
        private FetchedValue? _result;
        private int _count;
        private bool _readsWindow; // the replica applies LIMIT

        protected override bool IsReading => _step != Step.Store;

        public override void Start(PlanContext context)
        {
            SortOptions.TryParse(context.Arguments, mayStore, out _options);
            _readsWindow = SortWindowCommand.Applies(context, _options);
            Begin(context, 1);
        }

        protected override void Issue(PlanContext context, int part)
        {
            switch (_step)
            {
                case Step.ReadKey when _readsWindow:
                    SortWindowCommand.Ask(context);
                    break;
                case Step.ReadKey when LongSort.Applies(context, _options) && _options.ReadsKeys:
                    SortSourceCommand.Ask(context);
                    break;
                case Step.ReadKey when LongSort.Applies(context, _options):
                    CollectionSource.Ask(context, context.Arguments[1], isByName: false);
                    break;
                case Step.ReadKey:
                    FetchedValue.Fetch(context, context.Arguments[1], context.Call.ReadLevel);
                    break;
                case Step.ReadWeights:
                    _options.By!.IssueRead(context, _elements[part]);
                    break;
                case Step.ReadGetValues:
                    _keyPatterns[part % _keyPatterns.Count].IssueRead(context, _elements[part / _keyPatterns.Count]);
                    break;
                default:
                    _result!.Put(context, context.Arguments[_options.StoreAt], context.Call.Keyspace, onlyIfMissing: false);
                    break;
            }
        }

        protected override bool IsExpectedError(ReadOnlySpan<byte> reply) =>
            _step is Step.ReadWeights or Step.ReadGetValues && SortKeyPattern.IsMissing(reply);

        protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
        {
            if (ReplyHandle.Is(reply) || (_step == Step.ReadKey && SortSourceCommand.IsTooLong(reply)))
                HandOver(context, reply);
            else if (_step == Step.ReadKey)
                LoadElements(context, FetchedValue.From(reply));
            else if (_step is Step.ReadWeights or Step.ReadGetValues && !SortKeyPattern.IsMissing(reply))
                _found[part] = ReplyReader.BulkOf(reply).ToArray();
        }

        protected override void OnAllDone(PlanContext context)
        {
            if (_step == Step.ReadKey && _options.By is not null && _elements.Count > 0)
                Begin(context, Step.ReadWeights, _elements.Count);
            else if (_step <= Step.ReadWeights)
                SortAndLimit(context);
            else if (_step == Step.ReadGetValues)
                Answer(context);
            else
                Finish(context);
        }

        private void Begin(PlanContext context, Step step, int parts)
        {
            _step = step;
            if (step != Step.Store)
                _found = new byte[]?[parts];
            Begin(context, parts);
        }

        private static void HandOver(PlanContext context, ReadOnlySpan<byte> source)
        {
            Handover.Begin(context.Reply);
            if (ReplyHandle.Is(source))
                context.Reply.WriteBlob(source);
            context.Finish();
        }

        private void LoadElements(PlanContext context, FetchedValue? row)
        {
            if (row is null)
                return;
            _kind = row.Kind;
            if (row.Kind is not (RowKind.List or RowKind.Set or RowKind.SortedSet))
            {
                context.Reply.Error(CommandErrors.WrongType);
                context.Finish();
                return;
            }
            var elements = new ElementReader(row.Kind, row.Value, 0);
            while (elements.MoveNext())
                _elements.Add(elements.Name.ToArray());
        }

        /// <summary>Sorts the elements, applies LIMIT, and requests the GET values of the remaining elements.</summary>
        private void SortAndLimit(PlanContext context)
        {
            if (!TrySort())
            {
                context.Reply.Error(LongSort.NotNumberError);
                context.Finish();
                return;
            }
            (int first, int count) = _readsWindow ? (0, _elements.Count) : _options.Limit(_elements.Count);
            _elements.RemoveRange(first + count, _elements.Count - first - count);
            _elements.RemoveRange(0, first);
            _keyPatterns = _options.Get.FindAll(static pattern => pattern.NamesKey);
            if (_keyPatterns.Count == 0 || _elements.Count == 0)
                Answer(context);
            else
                Begin(context, Step.ReadGetValues, _elements.Count * _keyPatterns.Count);
        }

        private bool TrySort()
        {
            if (_options.KeepsOrder)
            {
                // A set has no order, so it is sorted to give the same result on every node, as Redis does for STORE.
                if (_kind == RowKind.Set)
                    _elements.Sort(static (left, right) => left.AsSpan().SequenceCompareTo(right));
                if (_options.IsDescending)
                    _elements.Reverse();
                return true;
            }
            var keys = new SortKey[_elements.Count];
            for (int i = 0; i < keys.Length; i++)
            {
                byte[]? weight = _options.By is null ? _elements[i] : _found[i];
                double number = 0;
                if (!_options.IsAlphabetic && !SortKey.TryNumber(weight, out number))
                    return false;
                keys[i] = new SortKey(number, _options.IsAlphabetic ? weight : null, _elements[i], i);
            }
            int direction = _options.IsDescending ? -1 : 1;
            // As in Redis, ALPHA leaves the elements of a list in their order if their weights are equal.
            bool keepsTies = _options.IsAlphabetic && _kind == RowKind.List;
            Array.Sort(keys, (left, right) => left.CompareWeights(right) is not 0 and int order ? direction * order
                : keepsTies ? left.Position.CompareTo(right.Position)
                : direction * left.Element.AsSpan().SequenceCompareTo(right.Element));
            for (int i = 0; i < keys.Length; i++)
                _elements[i] = keys[i].Element;
            return true;
        }

        /// <summary>Returns the value of each GET pattern for each element.</summary>
        private IEnumerable<byte[]?> PatternValues()
        {
            int read = 0;
            foreach (byte[] element in _elements)
            {
                foreach (SortKeyPattern pattern in _options.Get)
                    yield return pattern.NamesKey ? _found[read++] : pattern.IsElementItself ? element : null;
            }
        }

        private void Answer(PlanContext context)
        {
            _found = _options.Get.Count == 0 ? [.. _elements] : [.. PatternValues()];
            _count = _found.Length;
            if (_options.StoreAt == 0)
            {
                Finish(context);
                return;
            }
            using var packed = new ByteWriter();
            ElementWriter.WriteHeader(packed, _count);
            foreach (byte[]? value in _found)
            {
                if (ReplyLimit.FailIfExceeded(packed, 0))
                {
                    context.Reply.Write(packed.Written);
                    context.Finish();
                    return;
                }
                ElementWriter.WriteBytes(packed, value);
            }
            _result = new FetchedValue(_count == 0 ? RowKind.None : RowKind.List, packed.Written);
            Begin(context, Step.Store, 1);
        }

        private void Finish(PlanContext context)
        {
            if (_options.StoreAt > 0)
                context.Reply.Integer(_count);
            else
                context.Reply.ArrayHeader(_count);
            for (int i = 0; i < _count && _options.StoreAt == 0 && !ReplyLimit.FailIfExceeded(context.Reply, 0); i++)
            {
                if (_found[i] is { } value)
                    context.Reply.Bulk(value);
                else
                    context.Reply.Null(context.Call.Protocol);
            }
            context.Finish();
        }
    }

    private static PlanEvent[] EventsOf(Request call) =>
        PlanEvents.LastOption(call.Arguments, "STORE"u8, from: 2) is > 0 and int at ? [new("sortstore", at + 1)] : [];
}
