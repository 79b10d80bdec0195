using System.Globalization;
using System.Text;

namespace Torc.Search.Json;

/// <summary>An operand in a JSONPath filter: a literal, a path or a function. Immutable.</summary>
internal abstract class FilterTerm
{
    /// <summary>False if the term has the same values for every element that the filter tests.</summary>
    public abstract bool DependsOnCurrent { get; }

    /// <summary>Null unless the term is a path.</summary>
    public virtual PathStep[]? Steps => null;

    public bool IsPath => Steps is not null;

    public bool IsFunction => !IsPath && this is not Literal;

    /// <summary>The term has at most one value in any document.</summary>
    public bool IsSingular => Array.TrueForAll(Steps ?? [], static step => step.SelectsAtMostOne);

    /// <param name="current">The value of <c>@</c>.</param>
    public abstract TermValues Evaluate(JsonTree tree, int current);

    private static TermValues Number(int number) =>
        new(Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)));

    public sealed class Literal(byte[] text) : FilterTerm
    {
        /// <summary>Compact JSON text.</summary>
        public byte[] Text => text;

        public override bool DependsOnCurrent => false;

        public override TermValues Evaluate(JsonTree tree, int current) => new(text);
    }

    public sealed class Path(PathStep[] steps, bool isFromRoot) : FilterTerm
    {
        public override bool DependsOnCurrent => !isFromRoot;

        public override PathStep[] Steps => steps;

        public override TermValues Evaluate(JsonTree tree, int current)
        {
            int from = isFromRoot ? JsonTree.Root : current;
            return steps switch
            {
                [] => new TermValues(from),
                [{ IsRecursive: false, Selectors: [Selector.Member member] }] => new(tree.Member(from, member.Name)),
                _ => new TermValues(PathStep.Follow(steps, tree, from)),
            };
        }
    }

    /// <summary><c>length()</c>: the number of characters, elements or members. Other values have none.</summary>
    public sealed class Length(FilterTerm argument) : FilterTerm
    {
        public override bool DependsOnCurrent => argument.DependsOnCurrent;

        public override TermValues Evaluate(JsonTree tree, int current)
        {
            TermValues values = argument.Evaluate(tree, current);
            if (values.Count == 0)
                return default;
            JsonType type = values.TypeOf(tree, 0);
            // An array or an object.
            if (type >= JsonType.Array)
                return Number(tree.CountChildren(values.Node(0)));
            if (type != JsonType.String)
                return default;
            ReadOnlySpan<byte> text = values.Text(tree, 0);
            tree.Limits.SpendSteps(1 + (text.Length / 8));
            int characters = 0;
            foreach (byte unit in JsonText.Unquote(text))
                characters += (unit & 0xC0) == 0x80 ? 0 : 1; // Continuation bytes of UTF-8 do not count.
            return Number(characters);
        }
    }

    /// <summary><c>count()</c>: the number of values that a path selects.</summary>
    public sealed class Count(FilterTerm path) : FilterTerm
    {
        public override bool DependsOnCurrent => path.DependsOnCurrent;

        public override TermValues Evaluate(JsonTree tree, int current) => Number(path.Evaluate(tree, current).Count);
    }

    /// <summary><c>value()</c>: the value of a path that selects exactly one.</summary>
    public sealed class OnlyValue(FilterTerm path) : FilterTerm
    {
        public override bool DependsOnCurrent => path.DependsOnCurrent;

        public override TermValues Evaluate(JsonTree tree, int current) =>
            path.Evaluate(tree, current) is { Count: 1 } only ? only : default;
    }

    /// <summary>A term that does not depend on <c>@</c>, and is therefore evaluated once per document.</summary>
    public sealed class Cached(FilterTerm inner) : FilterTerm
    {
        public override bool DependsOnCurrent => false;

        public override PathStep[]? Steps => inner.Steps;

        public override TermValues Evaluate(JsonTree tree, int current)
        {
            if (!tree.FilterCache.Terms.TryGetValue(this, out TermValues values))
            {
                values = inner.Evaluate(tree, current);
                tree.FilterCache.Terms[this] = values;
            }
            return values;
        }
    }
}

/// <summary>
/// The values of a <see cref="FilterTerm"/>: any number of nodes of the document, or one scalar that is not in it.
/// The default has no values. A single value needs no list, because most terms have one.
/// </summary>
internal readonly struct TermValues
{
    private readonly int _node;
    private readonly List<int>? _nodes;
    private readonly byte[]? _scalar;

    public TermValues(int node)
    {
        _node = node;
        Count = node == JsonTree.None ? 0 : 1;
    }

    public TermValues(List<int> nodes)
    {
        _nodes = nodes;
        Count = nodes.Count;
    }

    public TermValues(byte[] scalar)
        : this(JsonTree.None)
    {
        _scalar = scalar;
        Count = 1;
    }

    public int Count { get; }

    public int Node(int index) => _nodes?[index] ?? _node;

    public JsonType TypeOf(JsonTree tree, int index) =>
        _scalar is null ? tree.TypeOf(Node(index)) : JsonText.TypeOf(_scalar);

    public ReadOnlySpan<byte> Text(JsonTree tree, int index) => _scalar is null ? tree.Text(Node(index)) : _scalar;
}
