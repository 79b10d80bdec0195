using System.Reflection;
using Torc.Base;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Tests.Architecture;

public sealed class PrecompilationTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.DeclaredOnly;

    /// <summary>
    /// The ReadyToRun compiler skips methods that pass a UInt128 or an Int128, so a newly started node would run them
    /// unoptimized. Use <see cref="Unsigned128"/> instead.
    /// </summary>
    [Theory]
    [InlineData(typeof(ShardStore), "Torc.Storage")]
    [InlineData(typeof(Shard), "Torc.Node.Replication")]
    public void The_request_path_has_no_built_in_128_bit_integers(Type typeInAssembly, string prefix) =>
        typeInAssembly.Assembly.GetTypes()
            .Where(type => type.FullName!.StartsWith(prefix, StringComparison.Ordinal))
            .Where(static type => TypesUsedBy(type).Intersect([typeof(UInt128), typeof(Int128)]).Any())
            .ShouldBeEmpty();

    private static IEnumerable<Type> TypesUsedBy(Type type) =>
    [
        .. type.GetFields(Declared).Select(static field => field.FieldType),
        .. type.GetMethods(Declared)
            .SelectMany(static method => method.GetParameters(), static (_, parameter) => parameter.ParameterType),
    ];
}
