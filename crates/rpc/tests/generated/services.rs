//! Clients and servers of the services. They only name methods and messages: the work is that of `src/client.rs` and `src/server.rs`.

use prost_build::{Comments, Method, Service, ServiceGenerator};

pub(crate) struct Services;

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        code.push_str(&client(&service));
        code.push_str(&server(&service));
    }
}

fn client(service: &Service) -> String {
    let (name, module, about) = (&service.name, module(service), text(&service.comments));
    let methods = service.methods.iter().map(|method| {
        let Method {
            name,
            input_type,
            output_type,
            ..
        } = method;
        let (about, path, kind) = (text(&method.comments), path(service, method), kind(method));
        let answer = if method.server_streaming {
            format!("tonic::Streaming<super::{output_type}>")
        } else {
            format!("super::{output_type}")
        };
        format!(
            "{about} pub fn {name}(&mut self, request: impl tonic::IntoRequest<super::{input_type}>)
                -> impl Future<Output = Result<tonic::Response<{answer}>, tonic::Status>> {{
                client::{kind}(&mut self.0, {path:?}, request.into_request())
            }}\n"
        )
    });
    let methods: String = methods.collect();
    format!(
        "/// Calls `{name}`.
        pub mod {module}_client {{
            use crate::client;
            {about}
            #[derive(Clone, Debug)]
            pub struct {name}Client(client::Client);
            impl {name}Client {{
                pub fn new(channel: tonic::transport::Channel) -> Self {{
                    Self(client::new(channel))
                }}
                /// Takes answers of so many bytes, instead of 4 MiB.
                #[must_use]
                pub fn max_decoding_message_size(self, bytes: usize) -> Self {{
                    Self(self.0.max_decoding_message_size(bytes))
                }}
                /// Sends no request of more bytes.
                #[must_use]
                pub fn max_encoding_message_size(self, bytes: usize) -> Self {{
                    Self(self.0.max_encoding_message_size(bytes))
                }}
                {methods}
            }}
        }}\n"
    )
}

fn server(service: &Service) -> String {
    let (name, module, about) = (&service.name, module(service), text(&service.comments));
    let full_name = format!("{}.{}", service.package, service.proto_name);
    let methods: String = service.methods.iter().map(declaration).collect();
    let arms = service.methods.iter().map(|method| {
        let (name, path, kind) = (&method.name, path(service, method), kind(method));
        format!(
            "{path:?} => server::Method::new(|request| Box::pin(async move {{
                service.{name}(server::read(request)?).await.map(server::{kind})
            }})),"
        )
    });
    let arms: String = arms.collect();
    format!(
        "/// Serves `{name}`.
        pub mod {module}_server {{
            use std::sync::Arc;
            use std::task::{{Context, Poll}};
            use crate::server;
            pub const SERVICE_NAME: &str = {full_name:?};
            {about}
            #[tonic::async_trait]
            pub trait {name}: Send + Sync + 'static {{ {methods} }}
            #[derive(Debug)]
            pub struct {name}Server<T> {{ service: Arc<T>, bytes_max: usize }}
            impl<T> {name}Server<T> {{
                pub fn new(service: T) -> Self {{
                    Self {{ service: Arc::new(service), bytes_max: server::REQUEST_BYTES_MAX }}
                }}
                /// Takes requests of so many bytes, instead of 4 MiB.
                #[must_use]
                pub fn max_decoding_message_size(self, bytes_max: usize) -> Self {{
                    Self {{ bytes_max, ..self }}
                }}
            }}
            impl<T> Clone for {name}Server<T> {{
                fn clone(&self) -> Self {{
                    Self {{ service: Arc::clone(&self.service), bytes_max: self.bytes_max }}
                }}
            }}
            impl<T> tonic::server::NamedService for {name}Server<T> {{
                const NAME: &'static str = SERVICE_NAME;
            }}
            impl<T: {name}> tonic::codegen::Service<server::Call> for {name}Server<T> {{
                type Response = server::Answer;
                type Error = std::convert::Infallible;
                type Future = tonic::codegen::BoxFuture<Self::Response, Self::Error>;
                fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {{
                    Poll::Ready(Ok(()))
                }}
                fn call(&mut self, call: server::Call) -> Self::Future {{
                    let service = Arc::clone(&self.service);
                    let method = match call.uri().path() {{ {arms} _ => return server::unknown() }};
                    method.answer(call, self.bytes_max)
                }}
            }}
        }}\n"
    )
}

/// A method as the service's trait has it.
fn declaration(method: &Method) -> String {
    let Method {
        name,
        proto_name,
        input_type,
        output_type,
        ..
    } = method;
    let (mut stream, mut answer) = (String::new(), format!("super::{output_type}"));
    if method.server_streaming {
        stream = format!(
            "type {proto_name}Stream: tonic::codegen::tokio_stream::Stream<Item = Result<{answer}, tonic::Status>> + Send + 'static;"
        );
        answer = format!("Self::{proto_name}Stream");
    }
    let about = text(&method.comments);
    format!(
        "{stream}
        {about} async fn {name}(&self, request: tonic::Request<super::{input_type}>)
            -> Result<tonic::Response<{answer}>, tonic::Status>;\n"
    )
}

/// The function that does the work of a method.
fn kind(method: &Method) -> &'static str {
    assert!(
        !method.client_streaming,
        "{}: a call has one request",
        method.proto_name
    );
    if method.server_streaming {
        "streaming"
    } else {
        "unary"
    }
}

fn path(service: &Service, method: &Method) -> String {
    format!(
        "/{}.{}/{}",
        service.package, service.proto_name, method.proto_name
    )
}

/// `SubmitService` as `submit_service`.
fn module(service: &Service) -> String {
    let mut module = String::new();
    for letter in service.name.chars() {
        if letter.is_uppercase() && !module.is_empty() {
            module.push('_');
        }
        module.push(letter.to_ascii_lowercase());
    }
    module
}

fn text(comments: &Comments) -> String {
    let mut text = String::new();
    comments.append_with_indent(0, &mut text);
    text
}
