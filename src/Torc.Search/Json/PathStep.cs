namespace Torc.Search.Json;

/// <summary>
/// One segment of a JSONPath, whose selectors choose among the children of a value. After <c>..</c>, they also apply to
/// all descendants of the value.
/// </summary>
public sealed record PathStep(Selector[] Selectors, bool IsRecursive = false)
{
    /// <summary>Whether the step selects at most one child.</summary>
    public bool SelectsAtMostOne => this is { IsRecursive: false, Selectors: [Selector.Member or Selector.Element] };

    public static List<int> Follow(ReadOnlySpan<PathStep> steps, JsonTree tree, int from)
    {
        List<int> values = [from];
        foreach (PathStep step in steps)
        {
            List<int> found = [];
            tree.Limits.SpendSteps(4);
            foreach (int value in values)
                step.Select(tree, value, found);
            values = found;
        }
        return values;
    }

    private void Select(JsonTree tree, int value, List<int> found)
    {
        for (int end = IsRecursive ? tree.SubtreeEnd(value) : value + 1; value < end; value++)
        {
            tree.Limits.SpendSteps(Selectors.Length);
            if (IsRecursive && tree.TypeOf(value) < JsonType.Array)
                continue; // A filter has already tested this scalar as a child.
            foreach (Selector selector in Selectors)
                selector.Select(tree, value, found);
            if (IsRecursive && tree.IsReference(value))
                SelectInLargeValue(tree, value, found);
        }
    }

    private void SelectInLargeValue(JsonTree tree, int reference, List<int> found)
    {
        if (Selectors is [Selector.Member member])
        {
            foreach (int child in tree.References!.ChildrenThatMayHave(reference, member.Name))
                Select(tree, child, found);
            return;
        }
        foreach (int child in tree.Children(reference))
            Select(tree, child, found);
    }
}

public abstract record Selector
{
    /// <summary>Adds the chosen children of a value.</summary>
    public abstract void Select(JsonTree tree, int value, List<int> found);

    /// <param name="Name">The member name in quotes, as it appears in compact JSON text.</param>
    public sealed record Member(byte[] Name) : Selector
    {
        public override void Select(JsonTree tree, int value, List<int> found)
        {
            if (tree.Member(value, Name) is not JsonTree.None and int member)
                found.Add(member);
        }
    }

    /// <param name="Index">A negative index counts from the end of the array.</param>
    public sealed record Element(int Index) : Selector
    {
        public override void Select(JsonTree tree, int value, List<int> found)
        {
            if (tree.TypeOf(value) != JsonType.Array)
                return;
            long toSkip = Index < 0 ? (long)Index + tree.CountChildren(value) : Index;
            if (tree.IsReference(value))
            {
                if (toSkip >= 0 && toSkip < tree.CountChildren(value))
                    found.Add(tree.Elements(value)[(int)toSkip]);
                return;
            }
            foreach (int element in tree.Children(value))
            {
                if (toSkip-- > 0)
                    continue;
                if (toSkip == -1)
                    found.Add(element);
                return;
            }
        }
    }

    /// <summary>An array slice, as defined in RFC 9535, section 2.3.4.</summary>
    public sealed record Slice(int? Start, int? End, int Stride) : Selector
    {
        public override void Select(JsonTree tree, int value, List<int> found)
        {
            if (tree.TypeOf(value) != JsonType.Array || Stride == 0)
                return;
            JsonTree.ElementList elements = tree.Elements(value);
            int low = Stride > 0 ? 0 : -1, high = elements.Count + low;
            long end = ResolveIndex(End, Stride > 0 ? high : low);
            for (long at = ResolveIndex(Start, Stride > 0 ? low : high); Stride > 0 ? at < end : at > end; at += Stride)
                found.Add(elements[(int)at]);

            long ResolveIndex(int? index, int otherwise) => index is { } given ? Math.Clamp(given < 0 ? (long)given + elements.Count : given, low, high) : otherwise;
        }
    }

    /// <param name="Filter">Null selects all children.</param>
    /// <param name="TestsScalar">
    /// Applied to a scalar, the filter tests the scalar itself, as in <c>$.stock[?(@ > 0)]</c>. RFC 9535 selects
    /// nothing there, but programs for RedisJSON use this form for conditional updates.
    /// </param>
    public sealed record Children(PathFilter? Filter, bool TestsScalar = false) : Selector
    {
        public override void Select(JsonTree tree, int value, List<int> found)
        {
            // The types below Array are the scalars.
            if (TestsScalar && tree.TypeOf(value) < JsonType.Array && Filter!.Accepts(tree, value))
                found.Add(value);
            foreach (int child in tree.Children(value))
            {
                if (Filter is null || Filter.Accepts(tree, child))
                    found.Add(child);
            }
        }
    }
}
