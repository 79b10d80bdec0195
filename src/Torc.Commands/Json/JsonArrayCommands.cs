using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>
/// Commands on the arrays of a JSON document. A negative index counts from the end. Values are identified by their
/// index in the parsed tree, and a legacy path is a RedisJSON 1.0 path, which does not start with <c>$</c>.
/// </summary>
internal static class JsonArrayCommands
{
    private const string NoArray = "not an array";

    public static IEnumerable<CommandSpec> Specs =>
    [
        JsonCall.Read("json.arrlen", -2, "1.0.0", "key [path]", OnLength,
            "Counts the elements of each array at a path."),
        JsonCall.Read("json.arrindex", -4, "1.0.0", "key path value [start [stop]]", OnIndex,
            "Finds the first index of a value in each array at a path, or -1. The stop index is exclusive, and 0 means "
                + "the end."),
        JsonCall.Update("json.arrappend", -4, "1.0.0", "key path value [value ...]", OnAppend,
            "Adds values to the end of each array at a path."),
        JsonCall.Update("json.arrinsert", -5, "1.0.0", "key path index value [value ...]", OnInsert,
            "Inserts values before an index in each array at a path."),
        JsonCall.Update("json.arrpop", -2, "1.0.0", "key [path [index]]", OnPop,
            "Pops an element from each array at a path: the last element, or the one nearest to the given index.",
            usesMemory: false),
        JsonCall.Update("json.arrtrim", 5, "1.0.0", "key path start stop", OnTrim,
            "Keeps only the elements from start to stop of each array at a path.", usesMemory: false),
    ];

    /// <summary>Resolves a possibly negative index and clamps it to the array. Returns 0 for an empty array.</summary>
    private static int ClampIndex(long index, int count) => (int)Math.Clamp(index < 0 ? index + count : index, 0, Math.Max(count - 1, 0));

    private static void OnLength(JsonCall call)
    {
        DocumentPath path = call.LastPathAt(2);
        if (!path.IsLegacy)
            call.AnswerEach(path.Find(call.Tree), JsonType.Array, Answer);
        else if (!call.Exists)
            call.Reply.Null(call.Protocol);
        else if (path.Find(call.Tree) is [int first, ..])
            Answer(call.Tree.TypeOf(first) == JsonType.Array ? first : throw DocumentPath.Missing(path.Original, NoArray));
        else
            throw DocumentPath.Missing(path.Original);

        void Answer(int array) => call.Reply.Integer(call.Tree.CountChildren(array));
    }

    private static void OnIndex(JsonCall call)
    {
        call.RejectArgumentsAfter(5);
        DocumentPath path = call.PathAt(2);
        (long start, long stop) = (call.IntegerAt(4), call.IntegerAt(5));
        using var wanted = new JsonTree(call.ValueAt(3, out _), call.Limits);
        JsonTree tree = call.Exists ? call.Tree : throw DocumentPath.Missing(path.Original);
        if (path.IsLegacy)
            Answer(call.OfType(path.FindFirst(tree), JsonType.Array, "array"));
        else
            call.AnswerEach(path.Find(tree), JsonType.Array, Answer);

        void Answer(int array)
        {
            JsonTree.ElementList elements = tree.Elements(array);
            int first = ClampIndex(start, elements.Count), end = (int)Math.Clamp(stop > 0 ? stop : stop + elements.Count, first, elements.Count);
            while (first < end && !tree.IsEqual(elements[first], wanted, JsonTree.Root))
                first++;
            call.Reply.Integer(first < end ? first : -1);
        }
    }

    private static void OnAppend(JsonCall call)
    {
        DocumentPath path = call.PathAt(2);
        Insert(call, path, path.Original, firstValue: 3, static count => count);
    }

    private static void OnInsert(JsonCall call)
    {
        DocumentPath path = call.PathAt(2);
        long index = call.IntegerAt(3);
        Insert(call, path, path.Text, firstValue: 4, count => index >= -count && index <= count
            ? (int)(index < 0 ? index + count : index)
            : throw new JsonRefusalException("ERR index out of bounds"));
    }

    private static void Insert(JsonCall call, DocumentPath path, string nameOfPath, int firstValue, Func<int, int> positionForLength)
    {
        byte[][] values = call.ValuesFrom(firstValue, out int depth);
        call.ChangeEach(path, JsonType.Array, () => DocumentPath.Missing(nameOfPath, NoArray), Answer, Change, depth);

        bool Answer(int array)
        {
            call.Reply.Integer((long)call.Tree.CountChildren(array) + values.Length);
            return true;
        }

        JsonChange Change(int array) =>
            JsonChange.Elements.Insert(positionForLength(call.Tree.CountChildren(array)), values);
    }

    private static void OnPop(JsonCall call)
    {
        var layout = new JsonLayout(call);
        int pathAt = call.Arguments.Count > 3 && call.Arguments[2].Is("FORMAT"u8) ? 4 : 2;
        if (pathAt == 4)
            layout.ParseFormat(call.Arguments[3], "STRINGS"u8);
        call.RejectArgumentsAfter(pathAt + 1);
        DocumentPath path = call.PathAt(pathAt);
        long index = call.IntegerAt(pathAt + 1, otherwise: -1);
        if (path.IsLegacy && layout.Format != JsonFormat.String)
            throw new JsonRefusalException("ERR Legacy paths are supported only with FORMAT STRINGS");
        call.ChangeEach(path, JsonType.Array, () => DocumentPath.Missing(path.Text, NoArray), Answer, Change);

        bool Answer(int array)
        {
            JsonTree.ElementList elements = call.Tree.Elements(array);
            if (elements.Count > 0)
                layout.Answer(elements[ClampIndex(index, elements.Count)]);
            else
                call.Reply.Null(call.Protocol);
            return elements.Count > 0;
        }

        JsonChange Change(int array) => JsonChange.Elements.Pop(ClampIndex(index, call.Tree.CountChildren(array)));
    }

    private static void OnTrim(JsonCall call)
    {
        DocumentPath path = call.PathAt(2);
        (long start, long stop) = (call.IntegerAt(3), call.IntegerAt(4));
        call.ChangeEach(path, JsonType.Array, () => DocumentPath.Missing(path.Text, NoArray), Answer, Change);

        bool Answer(int array)
        {
            (int first, int end) = Kept(array);
            call.Reply.Integer(end - first);
            return true;
        }

        JsonChange Change(int array)
        {
            (int first, int end) = Kept(array);
            return JsonChange.Elements.Trim(first, end);
        }

        (int First, int End) Kept(int array)
        {
            int count = call.Tree.CountChildren(array);
            int first = ClampIndex(start, count), last = ClampIndex(stop, count);
            return count == 0 || start >= count || first > last ? (0, 0) : (first, last + 1);
        }
    }
}
