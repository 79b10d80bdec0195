using System.Reflection;

namespace Torc.Tests.Node;

/// <summary>
/// Measures the memory that a node can reach, so that a test finds a growing collection without naming it. Each object
/// and each array element counts as one unit of the last field of Torc's own that leads to it.
/// </summary>
internal static class ReachableSizes
{
    private const BindingFlags DeclaredFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <param name="root">The object to start from.</param>
    /// <param name="isSkipped">Whether to leave out the objects of a type, and whatever only they lead to.</param>
    public static Dictionary<string, long> ByField(object root, Func<Type, bool> isSkipped)
    {
        Dictionary<string, long> sizes = [];
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var pending = new Queue<(object Value, string Owner)>([(root, "")]);
        while (pending.TryDequeue(out (object Value, string Owner) next))
        {
            Type type = next.Value.GetType();
            if (IsLeaf(type) || isSkipped(type) || (!type.IsValueType && !seen.Add(next.Value)))
                continue;
            long units = next.Value is Array array ? array.Length : type.IsValueType ? 0 : 1;
            sizes[next.Owner] = sizes.GetValueOrDefault(next.Owner) + units;
            foreach ((object? child, string owner) in ChildrenOf(next.Value, next.Owner))
            {
                if (child is not null)
                    pending.Enqueue((child, owner));
            }
        }
        return sizes;
    }

    private static bool IsLeaf(Type type) => type.IsPrimitive || type.IsEnum || type == typeof(Pointer)
        || type.IsAssignableTo(typeof(MemberInfo)) || type.IsAssignableTo(typeof(Delegate));

    private static IEnumerable<(object? Value, string Owner)> ChildrenOf(object value, string owner)
    {
        if (value is Array array)
            return IsLeaf(array.GetType().GetElementType()!) ? [] : array.Cast<object?>().Select(item => (item, owner));
        List<(object?, string)> children = [];
        for (Type? type = value.GetType(); type is not null; type = type.BaseType)
        {
            bool isOwn = type.Namespace?.StartsWith("Torc.", StringComparison.Ordinal) is true;
            foreach (FieldInfo field in type.GetFields(DeclaredFields).Where(static field => !IsLeaf(field.FieldType)))
                children.Add((field.GetValue(value), isOwn ? $"{type.Name}.{field.Name}" : owner));
        }
        return children;
    }
}
