using System.Reflection;

namespace Torc.Benchmarks.Profiles;

/// <summary>Finds the types and methods that a recorded JIT profile refers to, in the server's assemblies.</summary>
internal static class ServerMembers
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static
        | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private static readonly Dictionary<string, Type> Types = Directory.GetFiles(AppContext.BaseDirectory, "Torc.*.dll")
        .Select(static path => Assembly.Load(Path.GetFileNameWithoutExtension(path)))
        .Where(static assembly => assembly != typeof(ServerMembers).Assembly)
        .SelectMany(static assembly => assembly.GetTypes())
        .Where(static type => !type.IsGenericType && type.Namespace?.StartsWith("Torc", StringComparison.Ordinal) == true)
        .ToDictionary(static type => type.FullName!);

    /// <summary>
    /// Finds a recorded method. Returns null for generic code, which is recorded without its type arguments, and for
    /// overloads whose IL has the same length.
    /// </summary>
    internal static MethodBase? Find(RecordedMethod method)
    {
        // Method names can contain dots too, as in constructors and explicit interface implementations.
        string name = method.Name;
        for (int dot = name.LastIndexOf('.'); dot > 0; dot = name.LastIndexOf('.', dot - 1))
        {
            if (Types.TryGetValue(name[..dot], out Type? type))
                return Only(Named(type, name[(dot + 1)..]).Where(found => IlBytesOf(found) == method.IlBytes));
        }
        return null;
    }

    /// <summary>Finds the type of a sample, which is an assembly-qualified name.</summary>
    internal static Type? FindType(string sample) =>
        sample.Contains("__Canon", StringComparison.Ordinal) ? null : Type.GetType(sample);

    /// <summary>Finds the method of a sample, which has the form <c>method|@|type</c>.</summary>
    internal static MethodBase? FindMethod(string sample) =>
        sample.Split("|@|") is [string name, string owner] && FindType(owner) is { } type ? Only(Named(type, name)) : null;

    private static IEnumerable<MethodBase> Named(Type type, string name) =>
        type.GetMembers(Declared).OfType<MethodBase>().Where(method => method.Name == name && !method.IsGenericMethod);

    private static int? IlBytesOf(MethodBase method) => method.GetMethodBody()?.GetILAsByteArray()?.Length;

    private static MethodBase? Only(IEnumerable<MethodBase> methods) => methods.ToArray() is [var only] ? only : null;
}
